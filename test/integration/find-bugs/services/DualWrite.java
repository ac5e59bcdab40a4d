// An order that is stored already gets no receipt, although the first one may never have been sent.

import java.sql.DriverManager;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class DualWrite {
  public static void main(String[] args) throws Exception {
    var isFixed = System.getenv("FIXED") != null;
    Map<String, Object> config = Map.of(
        "bootstrap.servers", System.getenv("KAFKA_BROKERS"),
        "group.id", "billing",
        "auto.offset.reset", "earliest",
        "enable.auto.commit", false);
    var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    var db = DriverManager.getConnection(System.getenv("JDBC_URL"));
    var insert = db.prepareStatement("INSERT INTO handled VALUES (?) ON CONFLICT DO NOTHING");
    consumer.subscribe(List.of("orders"));
    while (true) {
      var records = consumer.poll(Duration.ofSeconds(1));
      for (var record : records) {
        insert.setString(1, record.value());
        if (insert.executeUpdate() == 1 || isFixed) {
          producer.send(new ProducerRecord<>("receipts", record.value())).get();
        }
      }
      if (!records.isEmpty()) consumer.commitSync();
    }
  }
}
