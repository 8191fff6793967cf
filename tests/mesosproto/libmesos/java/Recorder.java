import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.LinkedList;
import java.util.List;
import java.util.function.Predicate;

/** Implements an interface of callbacks, and keeps each call until a test takes it. */
class Recorder implements InvocationHandler {
    interface Hook {
        void call(String name, Object[] args) throws Exception;
    }

    /** Runs in each callback, after the call was recorded. args[0] is the driver. */
    volatile Hook hook = (name, args) -> { };
    private final List<Object[]> calls = new LinkedList<>();

    <T> T as(Class<T> type) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, this));
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] args) throws Exception {
        Object[] call = args.clone();
        call[0] = method.getName();     // so the recorder does not keep the driver alive
        Hook present = hook;            // a test that sees this call may set the hook for the next one
        synchronized (this) {
            calls.add(call);
            notifyAll();
        }
        present.call(method.getName(), args);
        return null;
    }

    /** Waits for the oldest fitting call of that callback. Returns its name, and the arguments after the driver. */
    synchronized Object[] take(String name, Predicate<Object[]> fits) throws InterruptedException {
        long end = System.currentTimeMillis() + Lab.PATIENCE_SECONDS * 1000L;
        while (System.currentTimeMillis() < end) {
            for (Object[] call : calls) {
                if (call[0].equals(name) && fits.test(call)) {
                    calls.remove(call);
                    return call;
                }
            }
            wait(1000);
        }
        String others = Arrays.deepToString(calls.toArray()).replaceAll("\\s+", " ");
        throw new AssertionError("no fitting " + name + " came, only " + others.substring(0, Math.min(4000, others.length())));
    }

    Object[] take(String name) throws InterruptedException {
        return take(name, call -> true);
    }

    synchronized boolean has(String name) {
        return calls.stream().anyMatch(call -> call[0].equals(name));
    }
}
