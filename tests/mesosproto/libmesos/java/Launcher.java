import java.io.File;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs the static methods that its arguments name, as Class.method. With the property own.path, those classes and Mesos's
 * jar come from a class loader of their own, as they do in a plug-in host.
 */
public class Launcher {
    public static void main(String[] args) throws Exception {
        ClassLoader loader = Launcher.class.getClassLoader();
        if (System.getProperty("own.path") != null) {
            List<URL> urls = new ArrayList<>();
            for (String entry : System.getProperty("own.path").split(":")) {
                urls.add(new File(entry).toURI().toURL());
            }
            loader = new URLClassLoader(urls.toArray(new URL[0]), ClassLoader.getPlatformClassLoader());
            Thread.currentThread().setContextClassLoader(loader);
        }
        try {
            for (String arg : args) {
                String[] name = arg.split("\\.");
                loader.loadClass(name[0]).getMethod(name[1]).invoke(null);
            }
        } catch (InvocationTargetException e) {
            e.getCause().printStackTrace();
            System.exit(3);
        }
        // The JVM must now end by itself, even if drivers still run.
    }
}
