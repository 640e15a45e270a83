import java.io.FileOutputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.retry.ExponentialBackoffRetry;

/**
 * A Java service that shares grants with services in other languages, by Curator.
 *
 * <p>Contender HOSTS KIND PATH NAME CONTENDERS ROUNDS HOLD_MS SESSION_MS LEDGER
 *
 * <p>turns.ts explains the arguments. Each contender is a thread. Each round it holds the grant for HOLD_MS, and says
 * so in the file LEDGER: `&lt;monotonic ns&gt; enter|leave &lt;NAME&gt; &lt;AIM&gt;`.
 */
public class Contender {
  private final CuratorFramework client;
  private final String path;
  private final String name;
  private final int rounds;
  private final long holdMs;
  private final OutputStream ledger;

  private Contender(CuratorFramework client, String[] args, OutputStream ledger) {
    this.client = client;
    this.path = args[2];
    this.name = args[3];
    this.rounds = Integer.parseInt(args[5]);
    this.holdMs = Long.parseLong(args[6]);
    this.ledger = ledger;
  }

  public static void main(String[] args) throws Exception {
    int contenders = Integer.parseInt(args[4]);
    int sessionMs = Integer.parseInt(args[7]);
    ExponentialBackoffRetry retry = new ExponentialBackoffRetry(100, 5);
    ExecutorService threads = Executors.newFixedThreadPool(contenders);
    try (OutputStream ledger = new FileOutputStream(args[8], true);
        CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], sessionMs, 15_000, retry)) {
      client.start();
      List<Callable<Void>> work = new ArrayList<>();
      for (int each = 0; each < contenders; each++) work.add(() -> new Contender(client, args, ledger).contend(args[1]));
      for (Future<Void> done : threads.invokeAll(work)) done.get();
    } finally {
      threads.shutdown();
    }
  }

  private Void contend(String kind) throws Exception {
    switch (kind) {
      case "lock":
        lock();
        break;
      case "election":
        lead();
        break;
      case "semaphore":
        takePermits();
        break;
      case "read-write":
        readAndWrite();
        break;
      default:
        throw new IllegalArgumentException(kind);
    }
    return null;
  }

  private void lock() throws Exception {
    // The znode's data are what others see as the name of the holder. Curator's default is the address of the host.
    InterProcessMutex mutex = new InterProcessMutex(client, path) {
      @Override
      protected byte[] getLockNodeBytes() {
        return name.getBytes();
      }
    };
    for (int round = 0; round < rounds; round++) hold(mutex, "alone");
  }

  private void lead() throws Exception {
    CountDownLatch left = new CountDownLatch(rounds);
    LeaderSelectorListenerAdapter leader = new LeaderSelectorListenerAdapter() {
      @Override
      public void takeLeadership(CuratorFramework same) throws Exception {
        // It stands again until it is closed.
        if (left.getCount() == 0) return;
        inside("alone");
        left.countDown();
      }
    };
    try (LeaderSelector selector = new LeaderSelector(client, path, leader)) {
      selector.setId(name);
      selector.autoRequeue();
      selector.start();
      left.await();
    }
  }

  private void takePermits() throws Exception {
    InterProcessSemaphoreV2 permits = new InterProcessSemaphoreV2(client, path, 2);
    permits.setNodeData(name.getBytes());
    for (int round = 0; round < rounds; round++) {
      try (Lease lease = permits.acquire()) {
        inside("permit");
      }
    }
  }

  private void readAndWrite() throws Exception {
    InterProcessReadWriteLock lock = new InterProcessReadWriteLock(client, path, name.getBytes());
    for (int round = 0; round < rounds; round++) {
      hold(lock.readLock(), "read");
      hold(lock.writeLock(), "write");
    }
  }

  private void hold(InterProcessMutex mutex, String aim) throws Exception {
    mutex.acquire();
    try {
      inside(aim);
    } finally {
      mutex.release();
    }
  }

  private void inside(String aim) throws Exception {
    ledger.write((System.nanoTime() + " enter " + name + " " + aim + "\n").getBytes());
    Thread.sleep(holdMs);
    ledger.write((System.nanoTime() + " leave " + name + " " + aim + "\n").getBytes());
  }
}
