// A Kafka Streams application with exactly_once_v2: counts the input records by value, through a
// repartition topic and a RocksDB store, and writes every update. Argument: a properties file.

import java.io.FileReader;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Produced;

public class RunningCount {
  public static void main(String[] args) throws Exception {
    var properties = new Properties();
    properties.load(new FileReader(args[0]));
    var text = Serdes.String();
    var builder = new StreamsBuilder();
    builder
        .stream(properties.getProperty("input"), Consumed.with(text, text))
        .groupBy((key, value) -> value, Grouped.with(text, text))
        .count()
        .toStream()
        .mapValues(count -> Long.toString(count))
        .to(properties.getProperty("output"), Produced.with(text, text));
    var streams = new KafkaStreams(builder.build(), properties);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    });
    streams.start();
  }
}
