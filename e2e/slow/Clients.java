import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.StaticHostProvider;

/**
 * Runs the sessions of one cell. Arguments: the connect string, and a writer's least pause and interval in ms.
 *
 * <p>Each line of input starts a client: its name, the index of its first server, its session timeout in ms, and
 * whether it writes. The line "size N" instead makes all writers write N bytes. Each line of output is a name and an
 * event: connected, disconnected, expired, wrote, or "uses HOST:PORT" before a writer's first write through that
 * server. The process ends with its input.
 */
public final class Clients {
    private static volatile byte[] data = new byte[100];

    public static void main(String[] args) throws IOException {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] f = line.split(" ");
            if (f[0].equals("size")) {
                data = new byte[Integer.parseInt(f[1])];
                continue;
            }
            Client client = new Client(f[0], args[0], Integer.parseInt(f[1]), Integer.parseInt(f[2]),
                    Boolean.parseBoolean(f[3]), Long.parseLong(args[1]), Long.parseLong(args[2]));
            new Thread(client, f[0]).start();
        }
        Runtime.getRuntime().halt(0);
    }

    /** An application that opens a new session whenever its last one has expired. */
    private record Client(String name, String connect, int first, int timeoutMs, boolean writes, long pauseMs,
            long intervalMs) implements Runnable {
        @Override
        public void run() {
            try {
                while (true) {
                    Session session = new Session(name);
                    Handle zk = new Handle(connect, timeoutMs, session, hosts());
                    if (writes) {
                        write(zk);
                    }
                    session.expired.await();
                    zk.close();
                }
            } catch (Exception e) {
                e.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        }

        /** Writes until the session expires. */
        private void write(Handle zk) throws InterruptedException, KeeperException {
            InetSocketAddress used = null;
            while (zk.getState().isAlive()) {
                long began = System.nanoTime();
                try {
                    try {
                        zk.setData("/" + name, data, -1);
                    } catch (KeeperException.NoNodeException e) {
                        zk.create("/" + name, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
                    }
                    if (zk.server() instanceof InetSocketAddress server && !server.equals(used)) {
                        String host = server.getAddress().getHostAddress();
                        System.out.println(name + " uses " + host + ":" + server.getPort());
                        used = server;
                    }
                    System.out.println(name + " wrote");
                } catch (KeeperException.ConnectionLossException | KeeperException.SessionExpiredException
                        | KeeperException.SessionMovedException | KeeperException.OperationTimeoutException e) {
                    System.err.println(name + ": " + e);
                }
                Thread.sleep(Math.max(pauseMs, intervalMs - (System.nanoTime() - began) / 1_000_000));
            }
        }

        /**
         * Returns the client's usual host provider, with a seed that shuffles the servers into the connect string's
         * order, starting at the first. So both targets' clients try the servers in the same order.
         */
        private StaticHostProvider hosts() {
            List<InetSocketAddress> servers = new ArrayList<>(new ConnectStringParser(connect).getServerAddresses());
            Collections.rotate(servers, -first);
            for (long seed = 0; ; seed++) {
                StaticHostProvider trial = new StaticHostProvider(servers, seed);
                if (servers.stream().allMatch(s -> trial.next(0).getAddress().getHostAddress().equals(s.getHostString()))) {
                    return new StaticHostProvider(servers, seed);
                }
            }
        }
    }

    /** A ZooKeeper handle that tells which server it is connected to. */
    static final class Handle extends ZooKeeper {
        Handle(String connect, int timeoutMs, Watcher watcher, StaticHostProvider hosts) throws IOException {
            super(connect, timeoutMs, watcher, false, hosts);
        }

        /** Returns null without a connection. */
        SocketAddress server() {
            return testableRemoteSocketAddress();
        }
    }

    /** Reports the state changes of one session. One that was never established cannot disconnect or expire. */
    static final class Session implements Watcher {
        final CountDownLatch expired = new CountDownLatch(1);
        private final String name;
        private boolean established, connected;

        Session(String name) {
            this.name = name;
        }

        @Override
        public void process(WatchedEvent event) {
            boolean now = event.getState() == Event.KeeperState.SyncConnected;
            if (now != connected) {
                System.out.println(name + (now ? " connected" : " disconnected"));
            }
            connected = now;
            established |= now;
            if (event.getState() == Event.KeeperState.Expired && expired.getCount() > 0) {
                if (established) {
                    System.out.println(name + " expired");
                }
                expired.countDown();
            }
        }
    }
}
