// Contends for a lock, a read-write lock and an election until it is killed: HOSTS FOLDER.
// A holder marks its turn with a file. It prints "held NAME", or "two holders NAME".

import java.io.File;
import java.util.concurrent.Callable;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.retry.RetryForever;

public class CuratorContender {
  public static void main(String[] args) {
    CuratorFramework client = CuratorFrameworkFactory.builder()
        .connectString(args[0]).ensembleTracker(false).retryPolicy(new RetryForever(100)).build();
    client.start();
    contend(new InterProcessMutex(client, "/lock"), new File(args[1], "lock"));
    contend(new InterProcessReadWriteLock(client, "/readLock").writeLock(), new File(args[1], "readLock"));
    contend(new InterProcessReadWriteLock(client, "/writeLock").readLock(), new File(args[1], "writeLock"));
    repeat(() -> {
      try (LeaderLatch latch = new LeaderLatch(client, "/elect", "Curator")) {
        latch.start();
        latch.await();
        hold(new File(args[1], "elect"));
      }
      return null;
    });
  }

  static void contend(InterProcessMutex lock, File mark) {
    repeat(() -> {
      lock.acquire();
      hold(mark);
      lock.release();
      return null;
    });
  }

  static void hold(File mark) throws Exception {
    System.out.println((mark.createNewFile() ? "held " : "two holders ") + mark.getName());
    Thread.sleep(100);
    mark.delete();
  }

  static void repeat(Callable<Void> turn) {
    new Thread(() -> {
      try {
        for (;;) turn.call();
      } catch (Exception error) {
        error.printStackTrace();
      }
    }).start();
  }
}
