// A source connector that writes the numbers below `count` to `topic`, and resumes from the source
// offset that Connect has stored. With exactly-once support, each number must appear once.

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.ExactlyOnceSupport;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

public class CounterSource extends SourceConnector {
  private Map<String, String> config;

  public String version() { return "1"; }
  public ConfigDef config() { return new ConfigDef(); }
  public void start(Map<String, String> config) { this.config = config; }
  public void stop() {}
  public Class<? extends Task> taskClass() { return CounterTask.class; }
  public List<Map<String, String>> taskConfigs(int maxTasks) { return List.of(config); }

  public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> config) {
    return ExactlyOnceSupport.SUPPORTED;
  }

  public static class CounterTask extends SourceTask {
    private static final Map<String, String> PARTITION = Map.of("source", "counter");
    private String topic;
    private long count;
    private long next;

    public String version() { return "1"; }
    public void stop() {}

    public void start(Map<String, String> config) {
      topic = config.get("topic");
      count = Long.parseLong(config.get("count"));
      var stored = context.offsetStorageReader().offset(PARTITION);
      next = stored == null ? 0 : (Long) stored.get("next");
    }

    public List<SourceRecord> poll() throws InterruptedException {
      Thread.sleep(100);
      var records = new ArrayList<SourceRecord>();
      while (records.size() < 10 && next < count) {
        var value = Long.toString(next++);
        var offset = Map.of("next", next);
        records.add(new SourceRecord(PARTITION, offset, topic, Schema.STRING_SCHEMA, value));
      }
      return records;
    }
  }
}
