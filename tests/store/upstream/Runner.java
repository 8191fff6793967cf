package paddock;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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

/** Runs one class without the methods that match a pattern, and appends a line for each result to a file. */
public final class Runner implements TestExecutionListener {
    static synchronized void record(String status, String method, String detail) {
        try {
            Files.writeString(Path.of(System.getProperty("paddock.results")),
                              status + "\t" + method + "\t" + detail.replaceAll("\\s+", " ") + "\n",
                              StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String nameOf(TestSource source) {
        return source instanceof MethodSource method ? method.getMethodName() : "class";
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        result.getThrowable().ifPresent(Throwable::printStackTrace);
        if (test.isTest() || result.getThrowable().isPresent()) {
            record(result.getStatus().name(), nameOf(test.getSource().orElse(null)),
                   result.getThrowable().map(Throwable::toString).orElse(""));
        }
    }

    public static void main(String[] arguments) {
        PostDiscoveryFilter notExcused = test -> {
            String name = nameOf(test.getSource().orElse(null));
            boolean excused = !name.equals("class") && name.matches(arguments[1]);
            if (excused) {
                record("EXCUSED", name, "");
            }
            return FilterResult.includedIf(!excused);
        };
        LauncherFactory.create().execute(
            LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(arguments[0]))
                .filters(notExcused).configurationParameter("junit.jupiter.execution.timeout.default", "240 s").build(),
            new Runner());
        Runtime.getRuntime().halt(0);
    }
}
