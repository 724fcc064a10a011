package gopherwood.upstream;

import static java.util.Map.entry;
import static net.bytebuddy.matcher.ElementMatchers.named;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.agent.ByteBuddyAgent;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.description.type.TypeDescription;
import net.bytebuddy.dynamic.loading.ClassReloadingStrategy;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestSource;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Decides races between two threads of a test's own JVM, so that the test needs no second attempt. While the test
 * runs, the thread that it expects to be slower pauses on entry to a method. No assertion changes, and the server is
 * not delayed. JUnit finds this class by its services file.
 */
public final class Races implements TestExecutionListener {
    private static final long PAUSE_MS = 200;
    private static final String CURATOR = "org.apache.curator.";
    private static final String IMPS = CURATOR + "framework.imps.";
    private static final String RECIPES = CURATOR + "framework.recipes.";
    private static final String LATCH_TEST = RECIPES + "leader.TestLeaderLatch#";
    private static final String STATE_MANAGER = CURATOR + "framework.state.ConnectionStateManager";
    private static final String ASSERTIONS = "org.junit.jupiter.api.Assertions";

    /** The method to pause at, with all of its overloads. */
    private record Pause(String type, String method) {}

    /** The pauses by test class, or by class#method for a single test. */
    private static final Map<String, Pause> PAUSES = Map.ofEntries(
            // It fetches the expired handle while the event thread replaces it.
            entry(CURATOR + "TestRetryLoop", new Pause(CURATOR + "ConnectionState", "handleExpiredSession")),
            // They add their listener after they have started the client, and expect the first event.
            entry(IMPS + "TestEnabledSessionExpiredState", new Pause(STATE_MANAGER, "postState")),
            entry(RECIPES + "cache.TestPathChildrenCache#testParentContainerMissing",
                    new Pause(STATE_MANAGER, "postState")),
            // It compares its own read of the configuration with one that runs in the background.
            entry(IMPS + "TestReconfiguration#testBasicGetConfig",
                    new Pause(IMPS + "TestReconfiguration", "assertConfig")),
            // It assumes that the first connection event has been delivered when checkExists returns.
            entry(RECIPES + "shared.TestSharedCount", new Pause(RECIPES + "shared.SharedCount", "start")),
            // Another thread wakes the test's thread before it updates the counter that the test compares.
            entry(LATCH_TEST + "testNoServerAtStart", new Pause(ASSERTIONS, "assertTrue")),
            entry(LATCH_TEST + "testCallbackNotifyLeader", new Pause(ASSERTIONS, "assertEquals")),
            entry(RECIPES + "locks.TestInterProcessSemaphoreCluster#testKilledServerWithEnsembleProvider",
                    new Pause(ASSERTIONS, "assertTrue")),
            // It assumes that a pool thread starts the second latch's reset before that latch becomes the leader.
            entry(LATCH_TEST + "testResettingOfLeadershipAfterConcurrentLeadershipChange",
                    new Pause(RECIPES + "leader.LeaderLatch", "checkLeadership")),
            // It assumes that the event thread lists the items again before a consumer has deleted its lock.
            entry(RECIPES + "queue.TestDistributedQueue#testCustomExecutor",
                    new Pause(IMPS + "DeleteBuilderImpl", "guaranteed")),
            // It assumes that the connection event is in its queue when its first request returns.
            entry("org.apache.zookeeper.test.PersistentWatcherTest",
                    new Pause("org.apache.zookeeper.ZooKeeper", "addWatch")));

    /** The code that is copied to the start of a method. */
    private static final class Sleep {
        @Advice.OnMethodEnter
        static void enter() {
            try {
                Thread.sleep(PAUSE_MS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** The class that each running test has changed. */
    private final Map<TestIdentifier, Class<?>> changed = new HashMap<>();

    @Override
    public void executionStarted(TestIdentifier test) {
        Pause pause = test.getSource().map(Races::name).map(PAUSES::get).orElse(null);
        if (pause == null) {
            return;
        }
        try {
            Class<?> type = find(pause);
            ByteBuddyAgent.install();
            new ByteBuddy().redefine(type).visit(Advice.to(Sleep.class).on(named(pause.method()))).make()
                    .load(type.getClassLoader(), ClassReloadingStrategy.fromInstalledAgent());
            changed.put(test, type);
        } catch (RuntimeException e) {
            // JUnit would only log the exception, and run the test without its pause.
            e.printStackTrace();
            System.exit(2);
        }
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Class<?> type = changed.remove(test);
        if (type == null) {
            return;
        }
        try {
            ClassReloadingStrategy.fromInstalledAgent().reset(type);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String name(TestSource source) {
        if (source instanceof MethodSource method) {
            return method.getClassName() + "#" + method.getMethodName();
        }
        return source instanceof ClassSource type ? type.getClassName() : null;
    }

    /** Returns the class of a pause. It throws if a new release has renamed the class or method. */
    private static Class<?> find(Pause pause) {
        Class<?> type;
        try {
            type = Class.forName(pause.type());
        } catch (ClassNotFoundException e) {
            throw new IllegalStateException("no class for " + pause, e);
        }
        if (TypeDescription.ForLoadedType.of(type).getDeclaredMethods().filter(named(pause.method())).isEmpty()) {
            throw new IllegalStateException("no method for " + pause);
        }
        return type;
    }
}
