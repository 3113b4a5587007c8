// Lets the client of one release send every request that it has, to the port in the argument. Then
// prints messages between servers that no recording has, as the release's own code builds them.
// It runs with all releases, so it calls by reflection, and leaves out what a release lacks.

import java.io.*;
import java.lang.reflect.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import javax.security.auth.login.*;
import org.apache.jute.BinaryOutputArchive;
import org.apache.jute.Record;
import org.apache.zookeeper.*;
import org.apache.zookeeper.data.*;

public class Sender {
  /** Stands for a class, constant or method that this release does not have. */
  static final Object MISSING = new Object();
  static final String PATH = "/app/gr\u00f6\u00dfe";
  static final byte[] DATA = {1, 2, (byte) 0xff};
  static final List<ACL> ACLS = new ArrayList<>(List.of(new ACL(19, new Id("ip", "10.0.0.0/8"))));
  static final Watcher WATCHER = event -> {};
  static final int TIMEOUT_MS = 3000;

  public static void main(String[] args) throws Exception {
    String server = "127.0.0.1:" + args[0];
    Object zk = call(type("admin.ZooKeeperAdmin"), "new", server, TIMEOUT_MS, WATCHER);
    requests(zk == MISSING ? new ZooKeeper(server, TIMEOUT_MS, WATCHER) : (ZooKeeper) zk);
    once(call(ZooKeeper.class, "new", server, TIMEOUT_MS, WATCHER, true));
    call(type("client.FourLetterWordMain"), "send4LetterWord", "127.0.0.1",
        Integer.parseInt(args[0]), "ruok");
    if (type("client.ZooKeeperSaslClient") != MISSING) {
      Configuration.setConfiguration(new Login());
      // This call waits for the login, at whose first step the server closes the connection.
      call(new ZooKeeper(server, 10 * TIMEOUT_MS, WATCHER), "delete", PATH, 7);
    }
    betweenServers();
    System.exit(0);
  }

  static void requests(ZooKeeper zk) throws Exception {
    CreateMode plain = CreateMode.PERSISTENT_SEQUENTIAL;
    Object container = constant("CreateMode", "CONTAINER");
    Object ttl = constant("CreateMode", "PERSISTENT_WITH_TTL");
    Object op = type("Op");
    call(zk, "addAuthInfo", "digest", "user:secret".getBytes());
    call(zk, "create", PATH, DATA, ACLS, plain);
    call(zk, "create", PATH, DATA, ACLS, plain, new Stat());
    call(zk, "create", PATH, null, ACLS, container, new Stat());
    call(zk, "create", PATH, DATA, ACLS, ttl, new Stat(), 60000L);
    call(zk, "delete", PATH, 7);
    call(zk, "exists", PATH, true);
    call(zk, "getData", PATH, true, new Stat());
    call(zk, "setData", PATH, DATA, 7);
    call(zk, "getACL", PATH, new Stat());
    call(zk, "setACL", PATH, ACLS, 7);
    call(zk, "getChildren", PATH, true);
    call(zk, "getChildren", PATH, true, new Stat());
    zk.sync(PATH, (code, path, context) -> {}, null);
    call(zk, "multi", listOf(call(op, "check", PATH, 7), call(op, "create", PATH, DATA, ACLS, plain),
        call(op, "setData", PATH, DATA, 8), call(op, "delete", PATH, 9)));
    call(zk, "multi", listOf(call(op, "create", PATH, DATA, ACLS, container),
        call(op, "create", PATH, DATA, ACLS, ttl, 60000L)));
    call(zk, "multi", listOf(call(op, "getData", PATH), call(op, "getChildren", PATH)));
    call(zk, "reconfigure", "server.4=zk4:2888:3888;2181", "3", null, 0x100000002L, new Stat());
    Object any = constant("Watcher$WatcherType", "Any");
    call(zk, "removeWatches", PATH, WATCHER, any, false);
    call(zk, "removeAllWatches", PATH, any, false);
    call(zk, "getEphemerals", PATH);
    call(zk, "getAllChildrenNumber", PATH);
    call(zk, "whoAmI");
    reconnect(zk);
    call(zk, "addWatch", PATH, WATCHER, constant("AddWatchMode", "PERSISTENT_RECURSIVE"));
    reconnect(zk);
    Thread.sleep(TIMEOUT_MS); // an idle client pings
    zk.close();
  }

  /** The server closes the connection at this path, so the client sets its watches again. */
  static void reconnect(ZooKeeper zk) throws Exception {
    call(zk, "delete", "/close", -1);
    while (!(call(zk, "delete", PATH, 7) instanceof KeeperException.NoNodeException)) {
      Thread.sleep(100);
    }
  }

  static void once(Object zk) throws Exception {
    call(zk, "delete", PATH, 7);
    call(zk, "close");
  }

  static void betweenServers() throws Exception {
    Object vote = call(type("server.quorum.FastLeaderElection"), "buildMsg",
        0, 3L, 0x500000007L, 2L, 5L, new byte[0]);
    if (vote instanceof ByteBuffer buffer) {
      print("vote", ByteBuffer.allocate(4 + buffer.capacity()).putInt(buffer.capacity())
          .put(buffer.array()).array());
    }
    for (String status : List.of("IN_PROGRESS", "SUCCESS", "ERROR")) {
      Object packet = call(type("server.quorum.auth.QuorumAuth"), "createPacket",
          constant("server.quorum.auth.QuorumAuth$Status", status),
          status.equals("ERROR") ? new byte[0] : "token".getBytes(StandardCharsets.UTF_8));
      if (packet == MISSING) continue;
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      ((Record) packet).serialize(BinaryOutputArchive.getArchive(out), "");
      print("auth", out.toByteArray());
    }
  }

  static void print(String what, byte[] bytes) {
    System.out.println("built " + what + " " + HexFormat.of().formatHex(bytes));
  }

  static Object listOf(Object... items) {
    return Arrays.asList(items).contains(MISSING) ? MISSING : Arrays.asList(items);
  }

  static Object type(String name) {
    try {
      return Class.forName("org.apache.zookeeper." + name);
    } catch (ClassNotFoundException error) {
      return MISSING;
    }
  }

  static Object constant(String type, String name) {
    if (!(type(type) instanceof Class<?> found)) return MISSING;
    return Arrays.<Object>stream(found.getEnumConstants())
        .filter(one -> ((Enum<?>) one).name().equals(name)).findAny().orElse(MISSING);
  }

  /** Calls the method, or the constructor `new`, that takes these arguments. */
  static Object call(Object target, String name, Object... args) throws Exception {
    if (target == MISSING || Arrays.asList(args).contains(MISSING)) return MISSING;
    Class<?> type = target instanceof Class<?> given ? given : target.getClass();
    List<Executable> all = new ArrayList<>(List.of(type.getConstructors()));
    all.addAll(List.of(target == type ? type.getDeclaredMethods() : type.getMethods()));
    for (Executable one : all) {
      if (!name.equals(one instanceof Method ? one.getName() : "new")) continue;
      one.setAccessible(true);
      try {
        return one instanceof Method method
            ? method.invoke(target, args) : ((Constructor<?>) one).newInstance(args);
      } catch (IllegalArgumentException error) {
        // It takes other arguments.
      } catch (InvocationTargetException error) {
        if (error.getCause() instanceof KeeperException) return error.getCause();
        throw error;
      }
    }
    return MISSING;
  }

  static class Login extends Configuration {
    public AppConfigurationEntry[] getAppConfigurationEntry(String name) {
      return new AppConfigurationEntry[] {new AppConfigurationEntry(
          "org.apache.zookeeper.server.auth.DigestLoginModule",
          AppConfigurationEntry.LoginModuleControlFlag.REQUIRED,
          Map.of("username", "user", "password", "secret"))};
    }
  }
}
