import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreMutex;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.retry.RetryForever;

/**
 * Contends with Curator's recipes, as told on standard input: Contender SERVERS.
 *
 * <p>"take RECIPE PATH" starts a contender, which prints "PATH held" when it holds. "release PATH" makes it release.
 */
final class Contender {
    private final CuratorFramework client;
    private final String path;
    private final CountDownLatch released = new CountDownLatch(1);

    private Contender(CuratorFramework client, String path) {
        this.client = client;
        this.path = path;
    }

    public static void main(String[] args) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], 10000, 15000, new RetryForever(50));
        client.start();
        Map<String, Contender> contenders = new HashMap<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split(" ");
            if (words[0].equals("take")) {
                Contender contender = new Contender(client, words[2]);
                contenders.put(words[2], contender);
                new Thread(() -> contender.run(words[1])).start();
            } else {
                contenders.get(words[1]).released.countDown();
            }
        }
        System.exit(0);
    }

    private void run(String recipe) {
        try {
            switch (recipe) {
                case "InterProcessMutex" -> lock(new InterProcessMutex(client, path));
                case "readLock" -> lock(new InterProcessReadWriteLock(client, path).readLock());
                case "writeLock" -> lock(new InterProcessReadWriteLock(client, path).writeLock());
                case "InterProcessSemaphoreMutex" -> lock(new InterProcessSemaphoreMutex(client, path));
                case "InterProcessSemaphoreV2(2)" -> lease();
                case "LeaderLatch" -> latch();
                case "LeaderSelector" -> select();
                default -> throw new IllegalArgumentException(recipe);
            }
        } catch (Exception e) {
            System.out.println(path + " " + e);
        }
    }

    private void hold() throws InterruptedException {
        System.out.println(path + " held");
        released.await();
    }

    private void lock(InterProcessLock lock) throws Exception {
        lock.acquire();
        hold();
        lock.release();
    }

    private void lease() throws Exception {
        try (Lease lease = new InterProcessSemaphoreV2(client, path, 2).acquire()) {
            hold();
        }
    }

    private void latch() throws Exception {
        try (LeaderLatch latch = new LeaderLatch(client, path)) {
            latch.start();
            latch.await();
            hold();
        }
    }

    private void select() {
        new LeaderSelector(client, path, new LeaderSelectorListenerAdapter() {
            @Override
            public void takeLeadership(CuratorFramework unused) throws InterruptedException {
                hold();
            }
        }).start();
    }
}
