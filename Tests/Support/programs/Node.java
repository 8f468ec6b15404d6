import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A node that talks in lines of JSON and logs what happens on its links; README.md describes both.
 *
 * <p>It registers each socket with a selector before it connects, as servers on NIO do. Messages have to be written as
 * {"type":"…","data":…}, without white space, because the JDK has no parser.
 */
public class Node {
    private static final Pattern MESSAGE = Pattern.compile("\\{\"type\":\"([^\"]*)\",\"data\":(.*)}");
    private static final int PORT = Integer.parseInt(System.getenv("PORT"));

    /** The open connections that we dialled, by port. */
    private static final Map<Integer, Socket> links = new ConcurrentHashMap<>();

    private static volatile long passedAt;

    public static void main(String[] arguments) throws IOException {
        var listener = new ServerSocket(PORT, 128, InetAddress.getByName("127.0.0.1"));
        Matcher peers = Pattern.compile("localhost:(\\d+)").matcher(Files.readString(Path.of("known-peers.json")));
        while (peers.find()) {
            int port = Integer.parseInt(peers.group(1));
            if (port != PORT) new Thread(() -> keepLinked(port)).start();
        }
        while (true) {
            Socket connection = listener.accept();
            new Thread(() -> receive(connection, 0)).start();
        }
    }

    private static void keepLinked(int port) {
        while (true) {
            try {
                Socket link = dial(port);
                send(link, "{\"type\":\"HELLO\",\"data\":\"" + System.getenv("NAME") + "\"}");
                links.put(port, link);
                System.out.println("linked " + port);
                receive(link, port);
                links.remove(port);
                System.out.println("closed " + port);
            } catch (ConnectException error) {
                System.out.println("failed " + port + " ECONNREFUSED");
            } catch (IOException error) {
                System.out.println("failed " + port + " " + error.getMessage());
            }
            try {
                Thread.sleep(100);
            } catch (InterruptedException error) {
                return;
            }
        }
    }

    private static Socket dial(int port) throws IOException {
        SocketChannel channel = SocketChannel.open();
        try (Selector selector = Selector.open()) {
            channel.configureBlocking(false);
            channel.register(selector, SelectionKey.OP_CONNECT);
            selector.selectNow(); // reports the socket, because it is not connected
            channel.connect(new InetSocketAddress("127.0.0.1", port));
            while (!channel.finishConnect()) {
                selector.selectedKeys().clear();
                if (selector.select(1000) == 0) throw new IOException("ETIMEDOUT");
            }
        } catch (IOException error) {
            channel.close();
            throw error;
        }
        channel.configureBlocking(true);
        return channel.socket();
    }

    private static void send(Socket connection, String line) {
        synchronized (connection) {
            try {
                connection.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
            } catch (IOException error) {
                // The connection broke; whoever reads from it finds out, too.
            }
        }
    }

    /** Reads messages until the connection ends; `port` is that of a peer that we dialled. */
    private static void receive(Socket connection, int port) {
        try (connection) {
            var lines = new BufferedReader(new InputStreamReader(connection.getInputStream(), StandardCharsets.UTF_8));
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                Matcher message = MESSAGE.matcher(line);
                if (!message.matches()) return;
                String data = message.group(2);
                switch (message.group(1)) {
                    case "PASS" -> {
                        passedAt = System.nanoTime();
                        for (Socket link : links.values()) send(link, data);
                    }
                    case "PING" -> send(connection, "{\"type\":\"PONG\",\"data\":" + data + "}");
                    case "PONG" -> {
                        long milliseconds = (System.nanoTime() - passedAt) / 1_000_000;
                        System.out.println("pong " + port + " " + milliseconds);
                    }
                    default -> System.out.println("received " + message.group(1) + " " + data);
                }
            }
        } catch (IOException error) {
            // The connection broke; the end that dialled it logs that.
        }
    }
}
