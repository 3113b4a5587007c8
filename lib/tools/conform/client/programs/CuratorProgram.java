// Drives Curator, and with it ZooKeeper's Java client, for `zkpeer conform client`: commands on
// standard input, JSON lines out. Arguments: the servers and the session timeout in milliseconds.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.api.transaction.CuratorOp;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;

public final class CuratorProgram {
    private static final int CONNECTION_TIMEOUT_MS = 30_000;
    private static CuratorFramework client;

    private static synchronized void say(String fields) {
        System.out.println("{" + fields + "}");
        System.out.flush();
    }

    private static String quoted(String text) {
        return '"' + String.valueOf(text).replaceAll("[^ !#-\\[\\]-~]", "?") + '"';
    }

    private static void fired(WatchedEvent event) {
        if (event.getType() == Watcher.Event.EventType.None) return; // about the connection
        say("\"event\":" + event.getType().getIntValue() + ",\"path\":" + quoted(event.getPath()));
    }

    private static void changed(WatchedEvent event) {
        if (event.getType() != Watcher.Event.EventType.None) return;
        switch (event.getState()) {
            case SyncConnected -> say("\"state\":\"connected\"");
            case Disconnected -> say("\"state\":\"disconnected\"");
            case Expired -> say("\"state\":\"expired\"");
            case AuthFailed -> say("\"state\":\"authFailed\"");
            default -> { }
        }
    }

    /** Carries out one command. Null: there is no such command. */
    private static String answer(String verb, String[] words) throws Exception {
        String path = words.length > 0 ? words[0] : "";
        String more = words.length > 1 ? words[1] : "";
        Watcher watcher = more.equals("watch") ? CuratorProgram::fired : null;
        switch (verb) {
            case "create":
                return "\"path\":" + quoted(client.create().forPath(path, more.getBytes()));
            case "delete":
                client.delete().forPath(path);
                return "";
            case "exists": {
                var builder = client.checkExists();
                var stat = watcher == null
                    ? builder.forPath(path) : builder.usingWatcher(watcher).forPath(path);
                return "\"exists\":" + (stat != null);
            }
            case "get": {
                var builder = client.getData();
                byte[] data = watcher == null
                    ? builder.forPath(path) : builder.usingWatcher(watcher).forPath(path);
                return "\"data\":" + quoted(new String(data));
            }
            case "set":
                return "\"version\":" + client.setData().forPath(path, more.getBytes()).getVersion();
            case "children": {
                var builder = client.getChildren();
                List<String> names = watcher == null
                    ? builder.forPath(path) : builder.usingWatcher(watcher).forPath(path);
                return "\"children\":" + names.stream().map(CuratorProgram::quoted).toList();
            }
            case "auth":
                client.getZookeeperClient().getZooKeeper().addAuthInfo(path, more.getBytes());
                return "";
            case "watch": {
                var mode = more.equals("recursive")
                    ? AddWatchMode.PERSISTENT_RECURSIVE : AddWatchMode.PERSISTENT;
                Watcher listener = CuratorProgram::fired;
                client.watchers().add().withMode(mode).usingWatcher(listener).forPath(path);
                return "";
            }
            case "unwatch":
                client.watchers().removeAll().ofType(Watcher.WatcherType.Any).forPath(path);
                return "";
            case "multi":
                return multi(words);
            case "close":
                client.close();
                return "";
            default:
                return null;
        }
    }

    private static String multi(String[] words) throws Exception {
        List<CuratorOp> parts = new ArrayList<>();
        for (String word : words) {
            String path = word.substring(word.indexOf(':') + 1);
            parts.add(word.startsWith("create:")
                ? client.transactionOp().create().forPath(path)
                : client.transactionOp().delete().forPath(path));
        }
        try {
            client.transaction().forOperations(parts);
            return "\"errors\":" + parts.stream().map(part -> 0).toList();
        } catch (KeeperException error) {
            if (error.getResults() == null) throw error;
            return "\"errors\":" + error.getResults().stream().map(CuratorProgram::codeOf)
                .collect(Collectors.toList());
        }
    }

    private static int codeOf(OpResult result) {
        return result instanceof OpResult.ErrorResult error ? error.getErr() : 0;
    }

    private static void carryOut(String line) {
        String[] words = line.split(" ");
        String to = "\"to\":" + words[0];
        try {
            String answer = answer(words[1], List.of(words).subList(2, words.length)
                .toArray(new String[0]));
            if (answer == null) say(to + ",\"unknown\":true");
            else say(answer.isEmpty() ? to : to + "," + answer);
        } catch (KeeperException error) {
            say(to + ",\"error\":" + error.code().intValue());
        } catch (Exception error) {
            say(to + ",\"error\":" + quoted(error.toString()));
        }
    }

    public static void main(String[] args) throws Exception {
        int timeoutMs = Integer.parseInt(args[1]);
        // Without retries, an error reaches the caller as ZooKeeper's client reports it.
        client = CuratorFrameworkFactory.builder()
            .connectString(args[0])
            .sessionTimeoutMs(timeoutMs)
            .connectionTimeoutMs(CONNECTION_TIMEOUT_MS)
            .retryPolicy(new RetryNTimes(0, 0))
            .ensembleTracker(false) // it would watch a node of its own
            .build();
        client.getCuratorListenable().addListener((from, event) -> {
            if (event.getWatchedEvent() != null) changed(event.getWatchedEvent());
        });
        client.start();
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String command = line;
            Thread thread = new Thread(() -> carryOut(command));
            thread.setDaemon(true);
            thread.start();
        }
        Runtime.getRuntime().halt(0);
    }
}
