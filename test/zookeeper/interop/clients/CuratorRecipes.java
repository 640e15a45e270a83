import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.*;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.*;
import org.apache.zookeeper.data.*;

/**
 * Recipes of Curator, shared by two sessions. programs.ts has the arguments and the dialogue.
 *
 * <p>Each check begins, and returns its rest. The leader may be killed in between. TLS and SASL need only JVM flags.
 */
public class CuratorRecipes {
  interface Rest {
    void run() throws Exception;
  }

  static final ExecutorService background = Executors.newCachedThreadPool();
  static CuratorFramework a;
  static CuratorFramework b;

  static Rest identity(String path) throws Exception {
    a.create().withACL(ZooDefs.Ids.CREATOR_ALL_ACL).forPath(path, "mine".getBytes());
    Id own = a.getACL().forPath(path).get(0).getId();
    System.out.println("identity " + own.getScheme() + ":" + own.getId());
    Id other = new Id(own.getScheme(), own.getId().replace("alice", "bob"));
    a.create().withACL(Arrays.asList(new ACL(ZooDefs.Perms.ALL, other))).forPath(path + "/other");
    return () -> {
      require(new String(b.getData().forPath(path)).equals("mine"));
      var code = new CompletableFuture<Integer>();
      b.getData().inBackground((client, event) -> code.complete(event.getResultCode())).forPath(path + "/other");
      require(code.get() == KeeperException.Code.NOAUTH.intValue());
    };
  }

  /** Two threads take turns all the time, so requests are in flight when the leader dies. */
  static Rest contendedMutex(String path) throws Exception {
    a.create().forPath(path, "0".getBytes());
    var turns = new Vector<Integer>();
    var enough = new AtomicBoolean();
    var workers = new ArrayList<Future<?>>();
    for (var client : List.of(a, b)) {
      var mutex = new InterProcessMutex(client, path + "/lock");
      workers.add(inBackground(() -> {
        while (!enough.get()) {
          mutex.acquire();
          int value = Integer.parseInt(new String(client.getData().forPath(path)));
          client.setData().forPath(path, String.valueOf(value + 1).getBytes());
          turns.add(value);
          mutex.release();
        }
      }));
    }
    until(() -> turns.size() >= 5);
    return () -> {
      int goal = turns.size() + 5;
      until(() -> turns.size() >= goal || workers.stream().anyMatch(Future::isDone));
      enough.set(true);
      for (var worker : workers) worker.get();
      for (int turn = 0; turn < turns.size(); turn++) require(turns.get(turn) == turn);
    };
  }

  static Rest readWriteLock(String path) throws Exception {
    var reader = new InterProcessReadWriteLock(a, path).readLock();
    reader.acquire();
    var writer = inBackground(() -> new InterProcessReadWriteLock(b, path).writeLock().acquire());
    until(() -> a.getChildren().forPath(path).size() == 2);
    return () -> {
      require(!writer.isDone());
      reader.release();
      writer.get();
    };
  }

  static Rest semaphore(String path) throws Exception {
    var leases = new InterProcessSemaphoreV2(a, path, 2).acquire(2);
    var third = inBackground(() -> new InterProcessSemaphoreV2(b, path, 2).acquire());
    until(() -> a.getChildren().forPath(path + "/leases").size() == 3);
    return () -> {
      require(!third.isDone());
      leases.iterator().next().close();
      third.get();
    };
  }

  static Rest leaderLatch(String path) throws Exception {
    var first = new LeaderLatch(a, path, "a");
    var second = new LeaderLatch(b, path, "b");
    first.start();
    first.await();
    second.start();
    until(() -> second.getParticipants().size() == 2);
    return () -> {
      // A latch gives up the lead while it is disconnected, and may queue again.
      until(() -> first.hasLeadership() != second.hasLeadership());
      first.close();
      second.await();
      second.close();
    };
  }

  static Rest barriers(String path) throws Exception {
    new DistributedBarrier(a, path).setBarrier();
    var first = new DistributedDoubleBarrier(a, path + "-double", 2);
    var second = new DistributedDoubleBarrier(b, path + "-double", 2);
    var entering = inBackground(first::enter);
    second.enter();
    entering.get();
    var waiting = inBackground(new DistributedBarrier(b, path)::waitOnBarrier);
    return () -> {
      require(!waiting.isDone());
      new DistributedBarrier(a, path).removeBarrier();
      waiting.get();
      var leaving = inBackground(first::leave);
      second.leave();
      leaving.get();
    };
  }

  static Rest counters(String path) throws Exception {
    new DistributedAtomicLong(a, path, new RetryForever(10)).add(5L);
    var first = new SharedCount(a, path + "-shared", 0);
    var second = new SharedCount(b, path + "-shared", 0);
    first.start();
    second.start();
    return () -> {
      require(new DistributedAtomicLong(b, path, new RetryForever(10)).subtract(2L).postValue() == 3);
      second.setCount(7);
      until(() -> first.getCount() == 7);
    };
  }

  static Rest queue(String path) throws Exception {
    var producer = new SimpleDistributedQueue(a, path);
    producer.offer(new byte[] {1});
    return () -> {
      producer.offer(new byte[] {2});
      var consumer = new SimpleDistributedQueue(b, path);
      require(consumer.take()[0] == 1 && consumer.take()[0] == 2 && consumer.poll() == null);
    };
  }

  /** CuratorCache has a persistent recursive watch. */
  static Rest cacheAndTransaction(String path) throws Exception {
    a.create().forPath(path, new byte[] {1});
    var cache = CuratorCache.build(a, path);
    cache.start();
    until(() -> cache.size() == 1);
    return () -> {
      b.transaction().forOperations(
          b.transactionOp().setData().withVersion(0).forPath(path, new byte[] {2}),
          b.transactionOp().create().forPath(path + "/child"));
      until(() -> cache.size() == 2 && cache.get(path).get().getData()[0] == 2);
      cache.close();
    };
  }

  static Rest persistentNode(String path) throws Exception {
    var node = new PersistentNode(a, CreateMode.EPHEMERAL, false, path, new byte[0]);
    node.start();
    until(() -> node.waitForInitialCreate(0, MILLISECONDS));
    return () -> {
      b.delete().forPath(path);
      until(() -> b.checkExists().forPath(path) != null);
      node.close();
    };
  }

  public static void main(String[] args) throws Exception {
    Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    a = connect(args[0], args[1], args[2]);
    b = connect(args[0], args[1], args[2]);
    var sessions = List.of(sessionOf(a), sessionOf(b));
    var rests = List.of(
        identity("/identity"), contendedMutex("/mutex"), readWriteLock("/read-write"), semaphore("/semaphore"),
        leaderLatch("/latch"), barriers("/barrier"), counters("/counter"), queue("/queue"),
        cacheAndTransaction("/cache"), persistentNode("/node"));
    System.out.println("midway");
    System.in.read();
    // After a write, a session reads all that was written before.
    for (var client : List.of(a, b)) client.setData().forPath("/");
    for (var rest : rests) {
      rest.run();
      System.out.println("ok " + (rests.indexOf(rest) + 1));
    }
    require(sessions.equals(List.of(sessionOf(a), sessionOf(b))));
    a.close();
    b.close();
    System.out.println("done");
    System.exit(0);
  }

  static CuratorFramework connect(String hosts, String root, String access) throws Exception {
    var builder = CuratorFrameworkFactory.builder().connectString(hosts).namespace(root.substring(1));
    if (access.equals("plain")) builder.authorization("digest", "alice:secret".getBytes());
    var client = builder.retryPolicy(new RetryForever(50)).build();
    client.getConnectionStateListenable().addListener((same, state) -> {
      if (state == ConnectionState.SUSPENDED) System.out.println("disconnected");
    });
    client.start();
    client.blockUntilConnected();
    return client;
  }

  static long sessionOf(CuratorFramework client) throws Exception {
    return client.getZookeeperClient().getZooKeeper().getSessionId();
  }

  static Future<?> inBackground(Rest work) {
    return background.submit(() -> {
      work.run();
      return null;
    });
  }

  static void until(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) Thread.sleep(10);
  }

  static void require(boolean condition) {
    if (!condition) throw new AssertionError();
  }
}
