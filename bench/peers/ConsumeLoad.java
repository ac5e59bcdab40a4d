// Reads a topic from its beginning, again and again, with the consumer's default configs.
// Arguments: bootstrap servers, topic, and further configs as NAME=VALUE.
// Prints the number of records read so far ten times a second.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class ConsumeLoad {
  public static void main(String[] args) {
    Map<String, Object> config =
        new HashMap<>(Map.of("bootstrap.servers", args[0], "auto.offset.reset", "earliest"));
    for (int i = 2; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      config.put(pair[0], pair[1]);
    }
    var bytes = new ByteArrayDeserializer();
    var consumer = new KafkaConsumer<>(config, bytes, bytes);
    List<TopicPartition> partitions =
        consumer.partitionsFor(args[1]).stream()
            .map(each -> new TopicPartition(each.topic(), each.partition()))
            .toList();
    consumer.assign(partitions);
    Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
    long records = 0;
    long printed = System.nanoTime();
    while (true) {
      var polled = consumer.poll(Duration.ofMillis(100));
      records += polled.count();
      for (var partition : polled.partitions()) {
        boolean isAtEnd = consumer.position(partition) >= ends.get(partition);
        if (isAtEnd) consumer.seekToBeginning(List.of(partition));
      }
      if (System.nanoTime() - printed < 100_000_000) continue;
      printed = System.nanoTime();
      System.out.println(records);
    }
  }
}
