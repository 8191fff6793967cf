package paddock;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Properties;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestSource;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Takes pairs of a class and a pattern, and runs the methods that match. It appends a line for each result to
 * CLASS.results in the folder paddock.results, and all output to CLASS.log.
 */
public final class Runner implements TestExecutionListener {
    private static volatile String current;

    static Path file(String ending) {
        return Path.of(System.getProperty("paddock.results"), current + ending);
    }

    static synchronized void record(String status, String method, String detail) {
        try {
            Files.writeString(file(".results"), status + "\t" + method + "\t" + detail.replaceAll("\\s+", " ") + "\n",
                              StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String nameOf(TestSource source) {
        return source instanceof MethodSource method ? method.getMethodName() : "class";
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        System.err.println("==== " + test.getLegacyReportingName());
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        result.getThrowable().ifPresent(Throwable::printStackTrace);
        if (test.isTest() || result.getThrowable().isPresent()) {
            record(result.getStatus().name(), nameOf(test.getSource().orElse(null)),
                   result.getThrowable().map(Throwable::toString).orElse(""));
        }
    }

    private static void run(String methods) {
        PostDiscoveryFilter wanted = test -> {
            String name = nameOf(test.getSource().orElse(null));
            return FilterResult.includedIf(name.equals("class") || name.matches(methods));
        };
        LauncherFactory.create().execute(
            LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(current)).filters(wanted)
                .configurationParameter("junit.jupiter.execution.timeout.default", "900 s").build(),
            new Runner());
    }

    public static void main(String[] arguments) throws IOException {
        Properties first = System.getProperties();
        for (int i = 0; i < arguments.length; i += 2) {
            current = arguments[i];
            System.setProperties((Properties) first.clone());
            QuorumPeerConfig.setReconfigEnabled(false);
            QuorumPeerConfig.setStandaloneEnabled(true);
            System.setErr(new PrintStream(new FileOutputStream(file(".log").toFile(), true), true));
            System.setOut(System.err);
            run(arguments[i + 1]);
            Members.stopAll();
            Server.removeAll();
            record("ENDED", "class", "");
        }
        Runtime.getRuntime().halt(0);
    }
}
