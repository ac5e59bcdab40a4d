// Produces the lines of a file again and again. A line is a key, a tab and a value.
// Arguments: topic, file, and the producer's configs as NAME=VALUE. Exits if a record fails.

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class KeyedLoad {
  public static void main(String[] args) throws Exception {
    var config = new HashMap<String, Object>();
    for (int i = 2; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      config.put(pair[0], pair[1]);
    }
    var records = new ArrayList<ProducerRecord<byte[], byte[]>>();
    for (String line : Files.readAllLines(Path.of(args[1]))) {
      String[] pair = line.split("\t", 2);
      records.add(new ProducerRecord<>(args[0], pair[0].getBytes(), pair[1].getBytes()));
    }
    Callback exitOnError =
        (metadata, error) -> {
          if (error == null) return;
          System.err.println(error);
          System.exit(1);
        };
    var bytes = new ByteArraySerializer();
    var producer = new KafkaProducer<>(config, bytes, bytes);
    while (true) {
      for (var record : records) producer.send(record, exitOnError);
    }
  }
}
