// The receipts are sent in a transaction, but the offsets are committed outside it.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class OffsetsOutside {
  public static void main(String[] args) {
    var isFixed = System.getenv("FIXED") != null;
    Map<String, Object> config = Map.of(
        "bootstrap.servers", System.getenv("KAFKA_BROKERS"),
        "group.id", "billing",
        "transactional.id", "billing",
        "auto.offset.reset", "earliest",
        "enable.auto.commit", false);
    var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    consumer.subscribe(List.of("orders"));
    while (true) {
      var records = consumer.poll(Duration.ofSeconds(1));
      if (records.isEmpty()) continue;
      producer.beginTransaction();
      for (var record : records) producer.send(new ProducerRecord<>("receipts", record.value()));
      if (isFixed) producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
      producer.commitTransaction();
      if (!isFixed) consumer.commitSync();
    }
  }
}
