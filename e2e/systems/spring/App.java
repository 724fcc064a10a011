import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** A web application that Spring Cloud registers with its default settings. */
@SpringBootConfiguration(proxyBeanMethods = false)
@EnableAutoConfiguration
final class App {
    private App() {}

    public static void main(String[] args) {
        SpringApplication.run(App.class, args);
    }
}
