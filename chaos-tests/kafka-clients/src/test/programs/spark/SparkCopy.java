import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import org.apache.spark.sql.SparkSession;

/** Copies a topic at least once, with structured streaming. Arguments: CLIENT_SETTINGS SOURCE TARGET CHECKPOINT */
public final class SparkCopy {
    public static void main(String[] arguments) throws Exception {
        var client = new Properties();
        try (InputStream in = Files.newInputStream(Path.of(arguments[0]))) {
            client.load(in);
        }
        Map<String, String> options = new HashMap<>();
        client.forEach((name, value) -> options.put("kafka." + name, value.toString()));

        SparkSession.builder()
                .master("local[2]")
                .config("spark.driver.host", "127.0.0.1")
                .config("spark.ui.enabled", false)
                .getOrCreate()
                .readStream()
                .format("kafka")
                .options(options)
                .option("subscribe", arguments[1])
                .option("startingOffsets", "earliest")
                .option("includeHeaders", true)
                .load()
                .select("partition", "key", "value", "headers")
                .writeStream()
                .format("kafka")
                .options(options)
                .option("topic", arguments[2])
                .option("checkpointLocation", arguments[3])
                .start()
                .awaitTermination();
    }
}
