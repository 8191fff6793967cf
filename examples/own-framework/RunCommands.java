import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.regex.*;

/**
 * A framework that runs each argument as a shell command, and tries a failed one three times.
 * Start it with: java RunCommands.java 'echo one' 'echo two'
 *
 * It talks to the cluster through `paddock framework`, and needs nothing but a JDK 17.
 */
public class RunCommands {
    static final int ATTEMPTS = 3, MILLI_CPUS = 100, MEM_MB = 32;
    static final Set<String> UNDER_WAY = Set.of("TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING");
    static final String TASK = """
        {"name": %1$s, "task_id": {"value": %1$s}, "agent_id": {"value": %2$s}, "command": {"value": %3$s}, \
        "resources": [{"name": "cpus", "type": "SCALAR", "scalar": {"value": %4$s}}, \
        {"name": "mem", "type": "SCALAR", "scalar": {"value": %5$s}}]}""";

    record Command(String line, int failures) {}

    static final Deque<Command> waiting = new ArrayDeque<>();
    static final Map<String, Command> running = new HashMap<>(); // by task id
    static PrintStream calls;
    static int launches, unfinished;

    static void call(String type, String body) {
        calls.println("{\"type\": \"%s\", \"%s\": {%s}}".formatted(type, type.toLowerCase(Locale.ROOT), body));
    }

    /** Updates may have been lost while there was no master, so this asks for the state of each task. */
    static void onSubscribed() {
        var tasks = running.keySet().stream().map(id -> "{\"task_id\": {\"value\": " + Json.quote(id) + "}}");
        call("RECONCILE", "\"tasks\": " + tasks.toList());
    }

    static double offered(Json offer, String name) {
        return offer.at("resources").items().stream().filter(r -> r.at("name").text().equals(name))
            .mapToDouble(r -> Double.parseDouble(r.at("scalar", "value").text())).sum();
    }

    static void onOffer(Json offer) {
        long room = Math.min(Math.round(offered(offer, "cpus") * 1000) / MILLI_CPUS, (long) offered(offer, "mem") / MEM_MB);
        List<String> tasks = new ArrayList<>();
        while (!waiting.isEmpty() && tasks.size() < room) {
            String id = "command-" + ++launches; // each attempt needs a new id
            running.put(id, waiting.remove());
            tasks.add(TASK.formatted(Json.quote(id), Json.quote(offer.at("agent_id", "value").text()),
                Json.quote(running.get(id).line()), MILLI_CPUS / 1000.0, MEM_MB));
        }
        if (waiting.isEmpty())
            call("SUPPRESS", "");
        // What an ACCEPT leaves unused is declined.
        call("ACCEPT", """
            "offer_ids": [{"value": %s}], "operations": [{"type": "LAUNCH", "launch": {"task_infos": %s}}]"""
            .formatted(Json.quote(offer.at("id", "value").text()), tasks));
    }

    static void onUpdate(Json status) {
        String state = status.at("state").text();
        Command command = UNDER_WAY.contains(state) ? null : running.remove(status.at("task_id", "value").text());
        if (command == null) // it still runs, or the update came twice
            return;
        if (state.equals("TASK_FINISHED")) {
            System.out.println("finished: " + command.line());
            unfinished--;
            return;
        }
        boolean evicted = status.at("reason").text().equals("REASON_CONTAINER_PREEMPTED"); // not the command's fault
        int failures = command.failures() + (evicted ? 0 : 1);
        System.out.printf("%s: %s (%s)%n", failures < ATTEMPTS ? "retrying" : "failed", command.line(),
            status.at("message").text());
        if (failures < ATTEMPTS) {
            waiting.add(new Command(command.line(), failures));
            call("REVIVE", "");
        }
    }

    public static void main(String[] lines) throws Exception {
        for (String line : lines)
            waiting.add(new Command(line, 0));
        unfinished = lines.length;
        Process driver = new ProcessBuilder("paddock", "framework").redirectError(ProcessBuilder.Redirect.INHERIT).start();
        calls = new PrintStream(driver.getOutputStream(), true, StandardCharsets.UTF_8);
        BufferedReader events = driver.inputReader(StandardCharsets.UTF_8);
        call("SUBSCRIBE", "\"framework_info\": {\"name\": \"run-commands\", \"failover_timeout\": 60, \"checkpoint\": true}");
        for (String line; (line = events.readLine()) != null; ) {
            Json event = Json.parse(line);
            switch (event.at("type").text()) {
                case "SUBSCRIBED" -> onSubscribed();
                case "OFFERS" -> event.at("offers", "offers").items().forEach(RunCommands::onOffer);
                case "UPDATE" -> onUpdate(event.at("update", "status"));
                default -> { }
            }
            if (waiting.isEmpty() && running.isEmpty())
                call("TEARDOWN", "");
        }
        driver.waitFor();
        System.exit(unfinished == 0 ? 0 : 1);
    }

    /** The JDK has no JSON, so this is just enough of it; texts keep their escapes. Use a library in real work. */
    record Json(String text, List<Json> items) { // an object's items are its names and values in turn
        static final Pattern TOKEN = Pattern.compile("\"((?:[^\"\\\\]++|\\\\.)*+)\"|[\\[\\]{}]|[^\\[\\]{},:\\s]+");

        static Json parse(String line) {
            return next(TOKEN.matcher(line));
        }

        /** Returns the next value, or null at the end of an object or an array. */
        static Json next(Matcher token) {
            if (!token.find() || "]}".contains(token.group()))
                return null;
            Json value = new Json(token.group(token.group(1) != null ? 1 : 0), new ArrayList<>());
            if ("[{".contains(token.group()))
                for (Json item; (item = next(token)) != null; )
                    value.items.add(item);
            return value;
        }

        Json at(String... path) {
            for (int i = 0; path.length > 0 && i < items.size(); i += 2)
                if (items.get(i).text.equals(path[0]))
                    return items.get(i + 1).at(Arrays.copyOfRange(path, 1, path.length));
            return path.length == 0 ? this : new Json("", List.of());
        }

        static String quote(String text) {
            return '"' + Pattern.compile("[\"\\\\\\x00-\\x1f]").matcher(text)
                .replaceAll(c -> "\\\\u%04x".formatted((int) c.group().charAt(0))) + '"';
        }
    }
}
