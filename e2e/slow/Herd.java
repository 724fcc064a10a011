import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * Runs many sessions that read one znode at once. Arguments: the server, the number of sessions, their timeout in ms,
 * the znode's size, and the number of its children. If it has children, they are listed instead.
 *
 * <p>It reports events as Clients does, and also "ready" and "served". Each line of input makes all sessions read.
 */
public final class Herd {
    private static final String NAME = "herd-leader", PATH = "/herd";

    public static void main(String[] args) throws Exception {
        List<ZooKeeper> sessions = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[1]); i++) {
            ZooKeeper zk = new ZooKeeper(args[0], Integer.parseInt(args[2]), new Clients.Session(NAME));
            zk.exists("/", false);
            sessions.add(zk);
        }
        int children = Integer.parseInt(args[4]);
        create(sessions.get(0), Integer.parseInt(args[3]), children);
        System.out.println(NAME + " ready");
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        while (in.readLine() != null) {
            for (ZooKeeper zk : sessions) {
                if (children > 0) {
                    zk.getChildren(PATH, false, (code, path, context, names) -> report(code), null);
                } else {
                    zk.getData(PATH, false, (code, path, context, data, stat) -> report(code), null);
                }
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private static void create(ZooKeeper zk, int size, int children) throws Exception {
        byte[] data = new byte[size];
        new Random(1).nextBytes(data);
        zk.create(PATH, data, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
        List<Op> batch = new ArrayList<>();
        for (int i = 1; i <= children; i++) {
            batch.add(Op.create(PATH + "/" + i, null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
            if (batch.size() == 1000 || i == children) {
                zk.multi(batch);
                batch.clear();
            }
        }
    }

    private static void report(int code) {
        System.out.println(NAME + (code == 0 ? " served" : " failed"));
    }
}
