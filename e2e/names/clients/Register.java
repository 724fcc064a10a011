import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.curator.x.discovery.ServiceInstanceBuilder;

/**
 * Registers a service with Curator until its input ends, and lists its instances: Register SERVERS NAME ADDRESS PORT. With an empty
 * ADDRESS Curator chooses one.
 */
final class Register {
    public static void main(String[] args) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], new RetryForever(50))) {
            client.start();
            ServiceInstanceBuilder<Void> builder = ServiceInstance.<Void>builder().name(args[1]).port(Integer.parseInt(args[3]));
            ServiceInstance<Void> own = (args[2].isEmpty() ? builder : builder.address(args[2])).build();
            try (ServiceDiscovery<Void> discovery =
                    ServiceDiscoveryBuilder.builder(Void.class).client(client).basePath("/services").thisInstance(own).build()) {
                discovery.start();
                for (ServiceInstance<Void> found : discovery.queryForInstances(args[1])) {
                    System.out.println("found " + (found.getUriSpec() == null ? found.getAddress() + ":" + found.getPort() : found.buildUriSpec()));
                }
                System.out.println("ready");
                System.in.read();
            }
        }
    }
}
