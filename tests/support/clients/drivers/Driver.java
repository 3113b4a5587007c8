// The driver of Apache's Java client. tests/support/libraries/driver.ts has the protocol. The
// property zookeeper.clientCnxnSocket chooses between NIO and Netty.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.function.IntConsumer;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

public class Driver {
  interface Session {
    void ask(String verb, String path, IntConsumer done) throws Exception;
  }

  interface Library {
    Session open(String name, String address, int timeoutMs) throws Exception;
  }

  public static void main(String[] args) throws Exception {
    obey(Driver::open);
  }

  static void obey(Library library) throws Exception {
    Map<String, Session> sessions = new HashMap<>();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      String[] words = line.split(" ");
      String name = words[0];
      if (words[1].equals("open")) {
        sessions.put(name, library.open(name, words[3], Integer.parseInt(words[2])));
      } else {
        IntConsumer done = code -> say(name, (code == 0 ? "ok " : "failed ") + words[2]);
        sessions.get(name).ask(words[1], words[3], done);
      }
    }
    Runtime.getRuntime().halt(0);
  }

  static void say(String name, String text) {
    System.out.println(name + " " + text);
  }

  static Watcher changesOf(String name) {
    return event -> {
      if (event.getType() == Watcher.Event.EventType.NodeDataChanged) {
        say(name, "event " + event.getPath());
      }
    };
  }

  private static Session open(String name, String address, int timeoutMs) throws Exception {
    ZooKeeper zk = new ZooKeeper(address, timeoutMs, event -> {
      switch (event.getState()) {
        case SyncConnected -> say(name, "connected");
        case Expired -> say(name, "expired");
        default -> say(name, "disconnected");
      }
    });
    return (verb, path, done) -> {
      switch (verb) {
        case "take" -> zk.create(path, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE,
            CreateMode.EPHEMERAL, (code, p, c, made) -> done.accept(code), null);
        case "write" ->
            zk.setData(path, new byte[0], -1, (code, p, c, stat) -> done.accept(code), null);
        default -> zk.getData(path, verb.equals("watch") ? changesOf(name) : null,
            (code, p, c, data, stat) -> done.accept(code), null);
      }
    };
  }
}
