package gopherwood;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.ZooKeeperMain;
import org.apache.zookeeper.util.ServiceUtils;

/**
 * Runs scripts through ZooKeeper's own shell, each in a session of its own and all in one JVM. The arguments are the server and the
 * scripts. It prints a line for each: the exit code, and standard output and standard error in base64.
 */
public final class ShellScripts {
    /** Takes the place of the end of the process. */
    private static final class Exit extends RuntimeException {}

    /** A class of its own: the commands keep the streams that they find when it is loaded. */
    private static final class Shell extends ZooKeeperMain {
        Shell(String server) throws Exception {
            super(new String[] {"-server", server, "-waitforconnection"});
        }

        int runScript(String script) throws Exception {
            System.out.println("Welcome to ZooKeeper!\nJLine support is disabled"); // as run() does, which would end the process
            try {
                for (String line : script.split("\n")) {
                    executeLine(line);
                    awaitEvents();
                }
            } catch (Exit quit) {
                return exitCode;
            } finally {
                printWatches = false;
                endSession();
            }
            return exitCode;
        }

        /** Closes the session without waiting for the client's threads, which take 100 ms. */
        private void endSession() throws InterruptedException {
            ZooKeeper session = zk;
            new Thread(() -> {
                try {
                    session.close();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            }).start();
            while (session.getState().isAlive()) {
                Thread.sleep(1);
            }
        }

        /** Waits until the events so far are printed: callbacks come on their thread, behind them. */
        private void awaitEvents() throws InterruptedException {
            if (zk.getState().isAlive()) {
                CountDownLatch done = new CountDownLatch(1);
                zk.exists("/", false, (code, path, context, stat) -> done.countDown(), null);
                done.await();
            }
        }
    }

    public static void main(String[] args) throws Exception {
        PrintStream report = System.out;
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
        ServiceUtils.setSystemExitProcedure(code -> {
            throw new Exit();
        });
        Base64.Encoder base64 = Base64.getEncoder();
        for (int i = 1; i < args.length; i++) {
            int code = new Shell(args[0]).runScript(args[i]);
            report.println(code + " :" + base64.encodeToString(out.toByteArray()) + " :" + base64.encodeToString(err.toByteArray()));
            out.reset();
            err.reset();
        }
        System.exit(0);
    }
}
