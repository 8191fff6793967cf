import java.util.Scanner;

/** Answers each line of standard input with one line: "ok" and a result, or "error" and the cause. */
final class LineServer {
    interface Handler {
        Object answer(String[] words) throws Exception;
    }

    static void serve(Handler handler) {
        for (Scanner in = new Scanner(System.in); in.hasNextLine();) {
            try {
                System.out.println("ok " + handler.answer(in.nextLine().split(" ")));
            } catch (Exception e) {
                System.out.println("error " + e.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }
}
