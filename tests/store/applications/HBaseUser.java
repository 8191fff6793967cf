import java.io.IOException;
import java.util.ArrayList;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;

/** A client of the HBase that hbase-site.xml on the class path names. Each command's second word is a table. */
public final class HBaseUser {
    private static final byte[] FAMILY = {'f'};

    private static Object answer(Connection connection, String[] words) throws IOException {
        var name = TableName.valueOf(words[1]);
        var rows = new ArrayList<String>();
        try (var admin = connection.getAdmin(); var table = connection.getTable(name)) {
            switch (words[0]) {
                case "ready" -> admin.listNamespaceDescriptors();
                case "create" -> admin.createTable(TableDescriptorBuilder.newBuilder(name)
                        .setColumnFamily(ColumnFamilyDescriptorBuilder.of(FAMILY)).build());
                case "write" -> table.put(new Put(words[2].getBytes()).addColumn(FAMILY, FAMILY, FAMILY));
                case "read" -> table.getScanner(FAMILY).forEach(row -> rows.add(new String(row.getRow())));
                default -> throw new IllegalArgumentException(words[0]);
            }
        }
        return rows;
    }

    public static void main(String[] args) throws IOException {
        Connection connection = ConnectionFactory.createConnection();
        LineServer.serve(words -> answer(connection, words));
    }
}
