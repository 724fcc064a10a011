import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;

/** Sends numbers to a replicated topic until its input ends, then reads them back: each must be there once, and those of a key in order. */
class Load {
  static final int KEYS = 97;
  static final int PARTITIONS = 6;
  static final int PAUSE_MS = Integer.parseInt(System.getenv().getOrDefault("LOAD_PAUSE_MS", "1"));

  public static void main(String[] args) throws Exception {
    Map<String, Object> conf = Map.of("bootstrap.servers", args[0], "acks", "all", "linger.ms", "5");
    try (Admin admin = Admin.create(conf)) {
      while (admin.describeCluster().nodes().get().size() < 3) {
        Thread.sleep(100);
      }
      admin.createTopics(List.of(new NewTopic("load", PARTITIONS, (short) 3))).all().get();
    }
    AtomicLong acked = new AtomicLong();
    long sent = 0;
    try (var producer = new KafkaProducer<>(conf, new LongSerializer(), new LongSerializer())) {
      for (; System.in.available() == 0; sent++) {
        producer.send(new ProducerRecord<>("load", sent % KEYS, sent), (where, failure) -> {
          if (failure != null) {
            failure.printStackTrace();
          } else if (acked.getAndIncrement() == 0) {
            System.out.println("READY");
          }
        });
        Thread.sleep(PAUSE_MS);
      }
    }
    long read = 0;
    long wrong = 0;
    Map<Long, Long> last = new HashMap<>();
    try (var consumer = new KafkaConsumer<>(conf, new LongDeserializer(), new LongDeserializer())) {
      consumer.assign(IntStream.range(0, PARTITIONS).mapToObj(i -> new TopicPartition("load", i)).toList()); // no group: it would want three brokers
      consumer.seekToBeginning(List.of());
      for (long until = System.nanoTime() + 60_000_000_000L; read < sent && System.nanoTime() < until;) {
        for (ConsumerRecord<Long, Long> r : consumer.poll(Duration.ofMillis(300))) {
          read++;
          Long before = last.put(r.key(), r.value());
          if (r.value() != (before == null ? r.key() : before + KEYS)) {
            wrong++;
          }
        }
      }
    }
    System.out.printf("%d sent, %d acknowledged, %d read, %d of them out of order%n", sent, acked.get(), read, wrong);
    System.exit(acked.get() == sent && read == sent && wrong == 0 ? 0 : 1);
  }
}
