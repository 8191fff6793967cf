import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.*;
import org.apache.mesos.Scheduler;

/** The methods that jars from 1.9 on have. They are called by reflection, so that this compiles with any jar. */
public class NewerJarTests {
    private static void call(Framework f, String name, Object... args) throws Exception {
        Lab.expect(name, method(name, args.length).invoke(f.driver, args), Status.DRIVER_RUNNING);
    }

    private static Method method(String name, int arity) {
        return Arrays.stream(MesosSchedulerDriver.class.getMethods())
            .filter(m -> m.getName().equals(name) && m.getParameterCount() == arity).findFirst().get();
    }

    private static byte[] field(int number, byte[] content) {
        byte[] bytes = new byte[2 + content.length];
        bytes[0] = (byte) (number << 3 | 2);
        bytes[1] = (byte) content.length;
        System.arraycopy(content, 0, bytes, 2, content.length);
        return bytes;
    }

    private static byte[] join(byte[] a, byte[] b) {
        byte[] bytes = Arrays.copyOf(a, a.length + b.length);
        System.arraycopy(b, 0, bytes, a.length, b.length);
        return bytes;
    }

    /** Returns OfferConstraints that give the role only agents with an attribute "rack". */
    private static Object needsRack(String role) throws Exception {
        byte[] selector = field(1, field(2, "rack".getBytes(StandardCharsets.UTF_8)));
        byte[] exists = field(2, field(1, new byte[0]));
        byte[] groups = field(1, field(1, join(selector, exists)));
        byte[] bytes = field(1, join(field(1, role.getBytes(StandardCharsets.UTF_8)), field(2, groups)));
        return method("updateFramework", 3).getParameterTypes()[2].getMethod("parseFrom", byte[].class).invoke(null, bytes);
    }

    /** Checks that the resources go to this role several times in a row. Returns the last offer, unanswered. */
    private static Offer expectOnly(Framework f, String role, Offer held) throws Exception {
        for (int i = 0; i < 4; i++) {
            if (held != null) {
                f.driver.declineOffer(held.getId(), Framework.AT_ONCE);
            }
            held = f.offer();
            Lab.expect("the offer's role", held.getAllocationInfo().getRole(), role);
        }
        return held;
    }

    public static void roles() throws Exception {
        FrameworkInfo.Builder info = Framework.info("newer").addRoles("a").addRoles("b").addCapabilities(
            FrameworkInfo.Capability.newBuilder().setType(FrameworkInfo.Capability.Type.MULTI_ROLE));
        Framework f = new Framework();
        f.driver = MesosSchedulerDriver.class.getConstructor(Scheduler.class, FrameworkInfo.class, Collection.class,
            String.class, boolean.class).newInstance(f.scheduler(), info.build(), List.of("a"), Lab.MASTER, true);
        Offer held = expectOnly(f.start(), "b", null);
        call(f, "reviveOffers", List.of());
        call(f, "suppressOffers", List.of());
        held = expectOnly(f, "b", held);
        call(f, "suppressOffers", List.of("b"));
        call(f, "reviveOffers", List.of("a"));
        held = expectOnly(f, "a", held);

        call(f, "updateFramework", info.setId(f.id).setName("renamed").build(), List.of("a"));
        held = expectOnly(f, "b", held);
        Lab.expect("the name", Lab.ask("framework", f.id.getValue(), "name"), "renamed");
        call(f, "updateFramework", info.build(), List.of(), needsRack("b"));
        expectOnly(f, "a", held);

        // The forms without arguments must not be mistaken for their newer overloads.
        call(f, "suppressOffers");
        call(f, "reviveOffers");
        f.driver.stop();
    }
}
