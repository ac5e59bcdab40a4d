// Reads a topic from its beginning, again and again, with the consumer's default configs.
// Arguments: bootstrap servers, topic. Prints the number of records read so far ten times a second.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class ConsumeLoad {
  public static void main(String[] args) {
    Map<String, Object> config =
        Map.of("bootstrap.servers", args[0], "auto.offset.reset", "earliest");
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
