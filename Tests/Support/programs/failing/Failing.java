import java.io.FileReader;
import java.net.ServerSocket;

/** Fails in the way that its argument names. A comment marks the line that the supervisor has to point to. */
public class Failing {
    public static void main(String[] arguments) throws Exception {
        int port = Integer.parseInt(System.getenv("PORT"));
        switch (arguments[0]) {
            case "module" -> Class.forName("Ledger"); // module
            case "file" -> new FileReader("chain.json"); // file
            case "library" -> Integer.parseInt("ten"); // library
            case "cause" -> {
                var cause = new IllegalStateException("no such account"); // cause
                throw new RuntimeException("cannot pay", cause);
            }
            case "port" -> new ServerSocket(new ServerSocket(port).getLocalPort()); // port
            case "recursion" -> height();
        }
    }

    static int height() {
        return height() + 1; // recursion
    }
}
