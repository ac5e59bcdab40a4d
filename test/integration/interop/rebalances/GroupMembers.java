// Members of several groups in one JVM, which print each value that they get. The commands on
// standard input are `join GROUP PROTOCOL USES_RANGE TOPIC,TOPIC` and `leave GROUP`.

import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class GroupMembers {
  static final Set<String> leaving = ConcurrentHashMap.newKeySet();

  public static void main(String[] args) {
    var input = new Scanner(System.in);
    while (input.hasNextLine()) {
      var words = input.nextLine().split(" ");
      if (words[0].equals("leave")) leaving.add(words[1]);
      else new Thread(() -> consume(args[0], words[1], words[2], words[3].equals("true"), words[4])).start();
    }
    System.exit(0);
  }

  static void consume(String brokers, String group, String protocol, boolean usesRange, String topics) {
    var config = new HashMap<String, Object>(Map.of(
        "bootstrap.servers", brokers, "group.id", group, "group.protocol", protocol, "auto.offset.reset", "earliest"));
    var assignor = usesRange ? RangeAssignor.class : CooperativeStickyAssignor.class;
    if (protocol.equals("classic")) config.put("partition.assignment.strategy", assignor.getName());
    else if (usesRange) config.put("group.remote.assignor", "range");
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topics.split(",")), new ConsumerRebalanceListener() {
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
          consumer.commitSync();
        }
      });
      while (!leaving.contains(group)) {
        for (var record : consumer.poll(Duration.ofMillis(200))) System.out.println(group + " got " + record.value());
      }
    }
  }
}
