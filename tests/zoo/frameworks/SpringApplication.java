// Three listeners, which write what they have processed to spring-out. Each fails for the value "bad": the transactional one and the
// share consumer once, and the one with retry topics always.
//
// usage: SpringApplication BOOTSTRAP
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.DltHandler;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.ShareKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.DefaultShareConsumerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.support.ShareAcknowledgment;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

@Configuration(proxyBeanMethods = false)
@EnableKafka
public class SpringApplication {
  static String bootstrap;

  static Map<String, Object> settings(Object... more) {
    Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
    for (String part : new String[] {"key", "value"}) {
      all.put(part + ".serializer", StringSerializer.class);
      all.put(part + ".deserializer", StringDeserializer.class);
    }
    for (int i = 0; i < more.length; i += 2) all.put((String) more[i], more[i + 1]);
    return all;
  }

  final KafkaTemplate<String, String> plain = new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(settings()));
  final KafkaTemplate<String, String> transactional = new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(settings("transactional.id", "spring-")));
  final Set<String> failed = ConcurrentHashMap.newKeySet();

  @Bean
  KafkaAdmin admin() {
    return new KafkaAdmin(Map.of("bootstrap.servers", bootstrap));
  }

  @Bean
  TaskScheduler scheduler() {
    return new ThreadPoolTaskScheduler();
  }

  @Bean
  KafkaTemplate<String, String> defaultRetryTopicKafkaTemplate() {
    return plain;
  }

  @Bean
  ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
    var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
    factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(settings("auto.offset.reset", "earliest")));
    return factory;
  }

  @Bean
  ConcurrentKafkaListenerContainerFactory<String, String> transactions() {
    var factory = kafkaListenerContainerFactory();
    factory.getContainerProperties().setKafkaAwareTransactionManager(new KafkaTransactionManager<>(transactional.getProducerFactory()));
    return factory;
  }

  @Bean
  ShareKafkaListenerContainerFactory<String, String> shares() {
    var factory = new ShareKafkaListenerContainerFactory<String, String>(new DefaultShareConsumerFactory<>(settings()));
    factory.getContainerProperties().setShareAckMode(ContainerProperties.ShareAckMode.MANUAL);
    return factory;
  }

  @KafkaListener(topics = "spring-in", groupId = "transaction", containerFactory = "transactions")
  void inTransaction(String value) {
    transactional.send("spring-out", "transaction", value).join();
    if (value.equals("bad") && failed.add("transaction")) throw new IllegalStateException("on purpose");
  }

  @RetryableTopic(attempts = "2", backOff = @BackOff(delay = 100))
  @KafkaListener(topics = "spring-in", groupId = "retry")
  void withRetryTopics(String value) {
    if (value.equals("bad")) throw new IllegalStateException("on purpose");
    plain.send("spring-out", "retry", value).join();
  }

  @DltHandler
  void deadLetter(String value) {
    plain.send("spring-out", "dead letter", value).join();
  }

  @KafkaListener(topics = "spring-in", groupId = "share", containerFactory = "shares")
  void asQueue(ConsumerRecord<String, String> record, ShareAcknowledgment acknowledgment) {
    if (record.value().equals("bad") && failed.add("share")) {
      acknowledgment.release();
    } else {
      plain.send("spring-out", "share", record.value()).join();
      acknowledgment.acknowledge();
    }
  }

  public static void main(String[] arguments) {
    bootstrap = arguments[0];
    new AnnotationConfigApplicationContext(SpringApplication.class);
  }
}
