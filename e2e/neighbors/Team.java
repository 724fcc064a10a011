import static org.apache.zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL;
import static org.apache.zookeeper.CreateMode.PERSISTENT;
import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/** One team's clients. The arguments are the connect string, and "quiet" or a kind of flood. */
class Team {
  static final int TIMEOUT_MS = 30_000;
  static final Watcher IGNORE = _ -> {};

  public static void main(String[] args) throws Exception {
    List<String> servers = List.of(args[0].split(","));
    if (args[1].equals("quiet")) {
      quiet(servers);
      return;
    }
    for (int i = 0; i < (args[1].equals("sessions") ? 24 : 6); i++) {
      String server = servers.get(i % servers.size());
      Thread.ofPlatform().start(() -> {
        try {
          flood(server, args[1]);
        } catch (Exception e) {
          e.printStackTrace();
          System.exit(1);
        }
      });
    }
  }

  /** For each number of seconds on standard input, prints the p99 of sets and of gets, in microseconds. */
  static void quiet(List<String> servers) throws Exception {
    List<ZooKeeper> sessions = new ArrayList<>();
    for (String server : servers) {
      sessions.add(new ZooKeeper(server, TIMEOUT_MS, IGNORE));
    }
    for (String path : List.of("/quiet", "/loud", "/loud/small", "/loud/large")) {
      sessions.getFirst().create(path, new byte[path.endsWith("large") ? 900_000 : 0], OPEN_ACL_UNSAFE, PERSISTENT);
    }
    for (String line = IO.readln(); line != null; line = IO.readln()) {
      List<Long> sets = new ArrayList<>();
      List<Long> gets = new ArrayList<>();
      for (long end = System.nanoTime() + Long.parseLong(line) * 1_000_000_000; System.nanoTime() < end; ) {
        ZooKeeper zk = sessions.get(sets.size() % sessions.size());
        long start = System.nanoTime();
        zk.setData("/quiet", new byte[100], -1);
        long written = System.nanoTime();
        zk.getData("/quiet", false, null);
        gets.add(System.nanoTime() - written);
        sets.add(written - start);
        Thread.sleep(2);
      }
      IO.println(p99(sets) + " " + p99(gets));
    }
  }

  static long p99(List<Long> nanos) {
    nanos.sort(null);
    return nanos.get(nanos.size() * 99 / 100) / 1000;
  }

  static void flood(String server, String kind) throws Exception {
    while (kind.equals("sessions")) {
      try (ZooKeeper zk = new ZooKeeper(server, TIMEOUT_MS, IGNORE)) {
        zk.create("/loud/member-", null, OPEN_ACL_UNSAFE, EPHEMERAL_SEQUENTIAL);
      }
    }
    ZooKeeper zk = new ZooKeeper(server, TIMEOUT_MS, IGNORE);
    Semaphore room = new Semaphore(kind.equals("reads") ? 20 : 500);
    for (long i = 0; ; i++) {
      room.acquire();
      switch (kind) {
        case "writes" -> zk.setData("/loud/small", new byte[1000], -1, (_, _, _, _) -> room.release(), null);
        case "reads" -> zk.getData("/loud/large", false, (_, _, _, _, _) -> room.release(), null);
        case "watches" -> zk.exists("/loud/w" + i % 200_000, true, (_, _, _, _) -> room.release(), null);
        default -> throw new IllegalArgumentException(kind);
      }
    }
  }
}
