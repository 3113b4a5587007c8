// Runs a Kafka broker through a topic's life: created, written, configured, given more partitions
// and deleted. tests/support/applications/programs.ts describes the arguments and the output.

import static java.util.concurrent.TimeUnit.SECONDS;

import java.net.ServerSocket;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import kafka.server.KafkaConfig;
import kafka.server.KafkaServer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;
import org.apache.zookeeper.ZooKeeper;
import scala.Option;

public final class KafkaTrial {
  private static final int WAIT = 15;
  private static final int LIMIT = 70;
  private static volatile String doing = "start the broker";

  private static void until(Callable<Boolean> isRight) throws Exception {
    for (int i = 0; i < 5 * WAIT && !isRight.call(); i++) Thread.sleep(200);
    if (!isRight.call()) throw new Exception("it does not come about");
  }

  private static boolean run(String past, String name, String address) throws Exception {
    String at;
    try (ServerSocket free = new ServerSocket(0)) {
      at = "127.0.0.1:" + free.getLocalPort();
    }
    Properties settings = new Properties();
    settings.putAll(Map.of(
        "broker.id", "1",
        "listeners", "PLAINTEXT://" + at,
        "log.dirs", "kafka-logs",
        "zookeeper.connect", address,
        "log.cleaner.enable", "false"));
    var broker =
        new KafkaServer(KafkaConfig.fromProps(settings), Time.SYSTEM, Option.empty(), false);
    broker.startup();
    Map<String, Object> client = Map.of("bootstrap.servers", at, "max.block.ms", WAIT * 1000);
    Admin admin = Admin.create(client);
    var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer());

    doing = "create a topic and write to it";
    admin.createTopics(List.of(new NewTopic("a", 1, (short) 1))).all().get(WAIT, SECONDS);
    producer.send(new ProducerRecord<>("a", 0, "key", "value")).get(WAIT, SECONDS);

    System.out.println(name + " cut");
    Thread.sleep(6_000);

    doing = "add a partition and write to it";
    admin.createPartitions(Map.of("a", NewPartitions.increaseTo(2))).all().get(WAIT, SECONDS);
    producer.send(new ProducerRecord<>("a", 1, "key", "value")).get(WAIT, SECONDS);

    doing = "change a setting of the topic";
    var topic = new ConfigResource(ConfigResource.Type.TOPIC, "a");
    var set = new AlterConfigOp(new ConfigEntry("retention.ms", "77000"), AlterConfigOp.OpType.SET);
    admin.incrementalAlterConfigs(Map.of(topic, List.of(set))).all().get(WAIT, SECONDS);
    until(() -> broker.logManager().logsByTopic("a").head().config().retentionMs == 77_000);

    doing = "delete the topic";
    admin.deleteTopics(List.of("a")).all().get(WAIT, SECONDS);
    ZooKeeper outside = new ZooKeeper(past, 30_000, event -> {});
    until(() -> outside.exists("/brokers/topics/a", false) == null);

    doing = "stop the broker";
    broker.shutdown();
    return true;
  }

  public static void main(String[] args) {
    String[] trial = args[1].split("=");
    FutureTask<Boolean> task = new FutureTask<>(() -> run(args[0], trial[0], trial[1]));
    new Thread(task).start();
    try {
      task.get(LIMIT, SECONDS);
      System.out.println(trial[0] + " ok");
    } catch (Exception error) {
      Throwable cause = error;
      while (cause.getCause() != null) cause = cause.getCause();
      System.out.println(trial[0] + " failed: cannot " + doing + ": " + cause);
    }
    Runtime.getRuntime().halt(0);
  }
}
