import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.mesos.ExecutorDriver;
import org.apache.mesos.MesosExecutorDriver;
import org.apache.mesos.Protos.*;

/** The two JVMs of bench.py. A round is one update for each task. */
public class Bench {
    private static final int TASKS = 500;
    private static final int ROUNDS_AHEAD = 2;

    public static void executor() {
        List<TaskID> tasks = new ArrayList<>();
        new MesosExecutorDriver(new EchoExecutor() {
            @Override
            public void launchTask(ExecutorDriver driver, TaskInfo task) {
                tasks.add(task.getTaskId());
                update(driver, task.getTaskId());
            }

            @Override
            public void frameworkMessage(ExecutorDriver driver, byte[] data) {
                tasks.forEach(task -> update(driver, task));
            }

            private void update(ExecutorDriver driver, TaskID task) {
                driver.sendStatusUpdate(TaskStatus.newBuilder().setTaskId(task).setState(TaskState.TASK_RUNNING).build());
            }
        }).run();
    }

    private static String residentKib() throws IOException {
        return Files.readAllLines(Path.of("/proc/self/status")).stream().filter(line -> line.startsWith("VmRSS"))
            .findFirst().get().replaceAll("\\D", "");
    }

    private static class Counter extends Framework {
        private final AtomicInteger updates = new AtomicInteger();
        private volatile Runnable afterRound;

        @Override
        public Object invoke(Object proxy, java.lang.reflect.Method method, Object[] args) throws Exception {
            if (afterRound == null || !method.getName().equals("statusUpdate")) {
                return super.invoke(proxy, method, args);
            }
            if (updates.incrementAndGet() % TASKS == 0) {
                afterRound.run();
            }
            return null;
        }

        /** Reports the time, the JVM's processor time and its memory after the rounds. */
        void measure(String name, int rounds, Runnable askForRound) throws Exception {
            CountDownLatch left = new CountDownLatch(rounds);
            AtomicInteger asked = new AtomicInteger();
            Runnable ask = () -> {
                if (asked.getAndIncrement() < rounds) {
                    askForRound.run();
                }
            };
            afterRound = () -> {
                ask.run();
                left.countDown();
            };
            long cpu = cpuNanos();
            long begin = System.nanoTime();
            IntStream.range(0, ROUNDS_AHEAD).forEach(i -> ask.run());
            left.await();
            Lab.ask("record", name, "" + rounds * TASKS, "" + (System.nanoTime() - begin), "" + (cpuNanos() - cpu), residentKib());
        }

        private static long cpuNanos() {
            return ProcessHandle.current().info().totalCpuDuration().get().toNanos();
        }
    }

    public static void scheduler() throws Exception {
        int rounds = Math.max(1, Integer.getInteger("updates") / TASKS / 10);
        Counter f = new Counter();
        f.driver = new org.apache.mesos.MesosSchedulerDriver(f.scheduler(), Framework.info("bench").build(), Lab.MASTER);
        Offer offer = f.start().offer();
        ExecutorInfo executor = Framework.executor("bench", "Bench.executor");
        f.launch(offer, IntStream.range(0, TASKS).mapToObj(i -> Framework.task(offer, "t" + i).setExecutor(executor).build())
            .toArray(TaskInfo[]::new));
        for (int i = 0; i < TASKS; i++) {
            f.update("t" + i, TaskState.TASK_RUNNING);
        }
        f.measure("warm-up", rounds, () -> f.tell("bench", "round"));
        for (int tenth = 0; tenth < 10; tenth++) {
            f.measure("acknowledged", rounds, () -> f.tell("bench", "round"));
        }
        f.measure("reconciled", rounds, () -> f.driver.reconcileTasks(List.of()));
        f.driver.stop();
    }
}
