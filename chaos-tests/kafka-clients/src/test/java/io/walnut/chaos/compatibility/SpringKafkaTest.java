package io.walnut.chaos.compatibility;

import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;

@Tag("process")
@ExtendWith(DistributionCluster.Shared.class)
class SpringKafkaTest {
    @Test
    void listenersAndATemplateCopyATopic(KafkaProbe kafka) throws Exception {
        var job = CopyJob.prepare(kafka, "spring");
        try (var context = new AnnotationConfigApplicationContext()) {
            context.registerBean("job", CopyJob.class, () -> job);
            context.register(Application.class, CopyListener.class);
            context.refresh();
            Awaitility.await()
                    .atMost(ChildProcess.TIMEOUT)
                    .pollInterval(Duration.ofMillis(500))
                    .untilAsserted(job::verifyOffsets);
        }
        job.verify();
    }

    @EnableKafka
    @Configuration(proxyBeanMethods = false)
    static class Application {
        @Bean
        KafkaAdmin admin(CopyJob job) {
            return new KafkaAdmin(job.kafka().settings(Map.of()));
        }

        @Bean
        NewTopic target(CopyJob job) {
            return TopicBuilder.name(job.target())
                    .partitions(TopicEntry.PARTITIONS)
                    .build();
        }

        @Bean
        DefaultKafkaProducerFactory<String, String> producers(CopyJob job) {
            return new DefaultKafkaProducerFactory<>(
                    job.kafka().settings(Map.of()), new StringSerializer(), new StringSerializer());
        }

        @Bean
        KafkaTemplate<String, String> template(DefaultKafkaProducerFactory<String, String> producers) {
            return new KafkaTemplate<>(producers);
        }

        @Bean
        ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory(CopyJob job) {
            var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
            factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(
                    job.kafka().settings(Map.of()), new StringDeserializer(), new StringDeserializer()));
            return factory;
        }
    }

    record CopyListener(CopyJob job, KafkaTemplate<String, String> template) {
        @KafkaListener(groupId = "#{job.group()}", topics = "#{job.source()}", concurrency = "3")
        void copy(ConsumerRecord<String, String> record) {
            template.send(TopicEntry.of(record).to(job.target())).join();
        }
    }
}
