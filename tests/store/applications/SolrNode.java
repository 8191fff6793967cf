import org.apache.solr.embedded.JettyConfig;
import org.apache.solr.embedded.JettySolrRunner;

/** One node of SolrCloud, from a home directory and a port. Solr's artifacts in Maven have no main class. */
public final class SolrNode {
    public static void main(String[] args) throws Exception {
        new JettySolrRunner(args[0], JettyConfig.builder().setPort(Integer.parseInt(args[1])).build()).start();
        Thread.currentThread().join();
    }
}
