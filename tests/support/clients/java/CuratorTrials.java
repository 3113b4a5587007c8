// Uses each of Curator's recipes as an application would, and says whether it did its job.
// tests/support/applications/programs.ts describes the arguments and the output.

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.ChildData;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.NodeCache;
import org.apache.curator.framework.recipes.cache.PathChildrenCache;
import org.apache.curator.framework.recipes.cache.TreeCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.nodes.PersistentTtlNode;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

@SuppressWarnings("deprecation") // many applications still use the older caches
public final class CuratorTrials {
  private static final int WAIT = 8;
  private static final int LIMIT = 40;
  private static final byte[] DATA = {1};
  /** Looks and writes past the proxy, so its requests are not those of a recipe. */
  private static CuratorFramework outside;

  private final String name;
  private final String path;
  private final CuratorFramework one;
  private final CuratorFramework two;
  private final Semaphore reconnected = new Semaphore(0);

  private CuratorTrials(String name, String address) throws Exception {
    this.name = name;
    path = "/" + name + "/recipe";
    one = dial(address);
    two = dial(address);
    for (CuratorFramework client : List.of(one, two)) {
      client.getConnectionStateListenable().addListener((source, state) -> {
        if (state == ConnectionState.RECONNECTED) reconnected.release();
      });
    }
  }

  private static CuratorFramework dial(String address) throws Exception {
    CuratorFramework client =
        CuratorFrameworkFactory.newClient(address, 30_000, 15_000, new RetryNTimes(3, 100));
    client.start();
    client.blockUntilConnected();
    return client;
  }

  private static void check(boolean isRight, String what) throws Exception {
    if (!isRight) throw new Exception("expected " + what);
  }

  private static void until(Callable<Boolean> isRight, String what) throws Exception {
    for (int i = 0; i < 10 * WAIT && !isRight.call(); i++) Thread.sleep(100);
    check(isRight.call(), what);
  }

  private static <T> Future<T> start(Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    new Thread(task).start();
    return task;
  }

  private void reconnect() throws Exception {
    System.out.println(name + " cut");
    check(reconnected.tryAcquire(2, 2 * WAIT, SECONDS), "new connections");
    Thread.sleep(1_000); // what a recipe reads again now must not hide a lost watch
  }

  private void lock(InterProcessLock first, InterProcessLock second) throws Exception {
    check(first.acquire(WAIT, SECONDS), "the free lock");
    check(!second.acquire(200, MILLISECONDS), "one holder");
    Future<Boolean> waiting = start(() -> second.acquire(LIMIT, SECONDS));
    reconnect();
    first.release();
    check(waiting.get(WAIT, SECONDS), "the released lock");
  }

  private void semaphore() throws Exception {
    var first = new InterProcessSemaphoreV2(one, path, 1);
    var lease = first.acquire(WAIT, SECONDS);
    check(lease != null, "the free lease");
    var waiting = start(() -> new InterProcessSemaphoreV2(two, path, 1).acquire(LIMIT, SECONDS));
    reconnect();
    first.returnLease(lease);
    check(waiting.get(WAIT, SECONDS) != null, "the returned lease");
  }

  private void latch() throws Exception {
    LeaderLatch first = new LeaderLatch(one, path, "one");
    LeaderLatch second = new LeaderLatch(two, path, "two");
    first.start();
    check(first.await(WAIT, SECONDS), "a leader");
    second.start();
    reconnect();
    until(() -> first.hasLeadership() != second.hasLeadership(), "one leader");
    boolean isFirst = first.hasLeadership();
    (isFirst ? first : second).close();
    check((isFirst ? second : first).await(WAIT, SECONDS), "the next leader");
  }

  private void selector() throws Exception {
    var leaders = new LinkedBlockingQueue<CuratorFramework>();
    CountDownLatch end = new CountDownLatch(1);
    var listener = new LeaderSelectorListenerAdapter() {
      @Override
      public void takeLeadership(CuratorFramework client) throws Exception {
        leaders.add(client);
        end.await();
      }
    };
    reconnect(); // a leader would give up at it
    new LeaderSelector(one, path, listener).start();
    check(leaders.poll(WAIT, SECONDS) == one, "a leader");
    new LeaderSelector(two, path, listener).start();
    check(leaders.poll(2, SECONDS) == null, "one leader");
    end.countDown();
    check(leaders.poll(WAIT, SECONDS) == two, "the next leader");
  }

  private void barrier() throws Exception {
    DistributedBarrier barrier = new DistributedBarrier(one, path);
    barrier.setBarrier();
    var waiting = start(() -> new DistributedBarrier(two, path).waitOnBarrier(LIMIT, SECONDS));
    reconnect();
    barrier.removeBarrier();
    check(waiting.get(WAIT, SECONDS), "an open barrier");
  }

  private void doubleBarrier() throws Exception {
    var first = new DistributedDoubleBarrier(one, path, 2);
    var second = new DistributedDoubleBarrier(two, path, 2);
    reconnect(); // a member that waits would give up at it
    var entering = start(() -> first.enter(LIMIT, SECONDS));
    Thread.sleep(2_000);
    check(second.enter(WAIT, SECONDS) && entering.get(WAIT, SECONDS), "that both enter");
    var leaving = start(() -> first.leave(LIMIT, SECONDS));
    Thread.sleep(1_000);
    check(second.leave(WAIT, SECONDS) && leaving.get(WAIT, SECONDS), "that both leave");
  }

  private void atomicLong() throws Exception {
    new DistributedAtomicLong(one, path, new RetryNTimes(3, 10)).increment();
    reconnect();
    var value = new DistributedAtomicLong(two, path, new RetryNTimes(3, 10)).increment();
    check(value.succeeded() && value.postValue() == 2, "the sum");
  }

  private void sharedCount() throws Exception {
    SharedCount mine = new SharedCount(one, path, 0);
    SharedCount theirs = new SharedCount(two, path, 0);
    mine.start();
    theirs.start();
    reconnect();
    mine.setCount(6);
    until(() -> theirs.getCount() == 6, "the new count");
    theirs.close();
  }

  /** The cache of `path` must load a child, and follow it as it is deleted, created and changed. */
  private void cache(Function<String, ChildData> cached) throws Exception {
    String child = path + "/a";
    until(() -> cached.apply(child) != null, "the old node");
    outside.delete().forPath(child);
    until(() -> cached.apply(child) == null, "that the node is gone");
    outside.create().forPath(child, new byte[0]);
    until(() -> cached.apply(child) != null, "the new node");
    reconnect();
    outside.setData().forPath(child, DATA);
    until(() -> Arrays.equals(cached.apply(child).getData(), DATA), "the new data");
  }

  private void persistentNode() throws Exception {
    PersistentNode node = new PersistentNode(one, CreateMode.EPHEMERAL, false, path, DATA);
    node.start();
    check(node.waitForInitialCreate(WAIT, SECONDS), "the node");
    reconnect();
    outside.delete().forPath(path);
    until(() -> outside.checkExists().forPath(path) != null, "the node again");
    node.close();
    until(() -> outside.checkExists().forPath(path) == null, "that the node is gone");
  }

  private void ttlNode() throws Exception {
    PersistentTtlNode node = new PersistentTtlNode(one, path, 2_000, DATA);
    node.start();
    check(node.waitForInitialCreate(WAIT, SECONDS), "the node");
    reconnect();
    until(() -> !outside.getChildren().forPath(path).isEmpty(), "the child that keeps the node");
    node.close();
  }

  private void group() throws Exception {
    GroupMember ann = new GroupMember(one, path, "ann", DATA);
    GroupMember bob = new GroupMember(two, path, "bob", DATA);
    ann.start();
    Thread.sleep(1_000);
    bob.start();
    until(() -> ann.getCurrentMembers().size() + bob.getCurrentMembers().size() == 4, "two members");
    reconnect();
    bob.close();
    until(() -> ann.getCurrentMembers().size() == 1, "one member");
  }

  private void queue() throws Exception {
    var taking = start(() -> new SimpleDistributedQueue(two, path).take());
    reconnect();
    new SimpleDistributedQueue(one, path).offer(DATA);
    check(Arrays.equals(taking.get(WAIT, SECONDS), DATA), "the item");
  }

  private void run() throws Exception {
    if (name.endsWith("Cache")) outside.create().creatingParentsIfNeeded().forPath(path + "/a");
    switch (name) {
      case "InterProcessMutex" ->
          lock(new InterProcessMutex(one, path), new InterProcessMutex(two, path));
      case "InterProcessReadWriteLock" -> lock(
          new InterProcessReadWriteLock(one, path).readLock(),
          new InterProcessReadWriteLock(two, path).writeLock());
      case "InterProcessSemaphoreV2" -> semaphore();
      case "LeaderLatch" -> latch();
      case "LeaderSelector" -> selector();
      case "DistributedBarrier" -> barrier();
      case "DistributedDoubleBarrier" -> doubleBarrier();
      case "DistributedAtomicLong" -> atomicLong();
      case "SharedCount" -> sharedCount();
      case "CuratorCache" -> {
        CuratorCache cache = CuratorCache.build(one, path);
        cache.start();
        cache(child -> cache.get(child).orElse(null));
        cache.close();
      }
      case "PathChildrenCache" -> {
        PathChildrenCache cache = new PathChildrenCache(one, path, true);
        cache.start();
        cache(cache::getCurrentData);
        cache.close();
      }
      case "TreeCache" -> {
        TreeCache cache = new TreeCache(one, path).start();
        cache(cache::getCurrentData);
        cache.close();
      }
      case "NodeCache" -> {
        NodeCache cache = new NodeCache(one, path + "/a");
        cache.start();
        cache(child -> cache.getCurrentData());
        cache.close();
      }
      case "PersistentNode" -> persistentNode();
      case "PersistentTtlNode" -> ttlNode();
      case "GroupMember" -> group();
      case "SimpleDistributedQueue" -> queue();
      default -> throw new IllegalArgumentException(name);
    }
  }

  private static boolean report(String name, String address) throws Exception {
    CuratorTrials trial = new CuratorTrials(name, address);
    try {
      start(() -> {
        trial.run();
        return true;
      }).get(LIMIT, SECONDS);
      Thread.sleep(500); // a recipe that is closed removes its watches in the background
      System.out.println(name + " ok");
    } catch (Exception error) {
      Throwable cause = error;
      while (cause.getCause() != null) cause = cause.getCause();
      System.out.println(name + " failed: " + cause);
    }
    trial.one.close();
    trial.two.close();
    return true;
  }

  public static void main(String[] args) throws Exception {
    outside = dial(args[0]);
    List<Future<Boolean>> trials = new ArrayList<>();
    for (String arg : Arrays.copyOfRange(args, 1, args.length)) {
      trials.add(start(() -> report(arg.split("=")[0], arg.split("=")[1])));
    }
    for (Future<Boolean> trial : trials) trial.get();
    System.exit(0);
  }
}
