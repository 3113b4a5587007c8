// The driver of Curator. It reports the states on which Curator's recipes act.

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.api.BackgroundCallback;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

public class CuratorDriver {
  public static void main(String[] args) throws Exception {
    Driver.obey(CuratorDriver::open);
  }

  private static Driver.Session open(String name, String address, int timeoutMs) {
    // The test repeats a failed request itself, in the same way for every library.
    CuratorFramework zk =
        CuratorFrameworkFactory.newClient(address, timeoutMs, timeoutMs, new RetryNTimes(0, 0));
    zk.getConnectionStateListenable().addListener((client, state) -> {
      switch (state) {
        case CONNECTED, RECONNECTED -> Driver.say(name, "connected");
        case LOST -> Driver.say(name, "expired");
        default -> Driver.say(name, "disconnected");
      }
    });
    zk.start();
    return (verb, path, done) -> {
      BackgroundCallback then = (client, event) -> done.accept(event.getResultCode());
      switch (verb) {
        case "take" -> zk.create().withMode(CreateMode.EPHEMERAL).inBackground(then).forPath(path);
        case "write" -> zk.setData().inBackground(then).forPath(path);
        case "watch" ->
            zk.getData().usingWatcher(Driver.changesOf(name)).inBackground(then).forPath(path);
        default -> zk.getData().inBackground(then).forPath(path);
      }
    };
  }
}
