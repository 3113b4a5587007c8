// The other side of a TLS link on loopback, for tls_probe.ts. Unlike Deno and Node, it shows any bytes
// as its chain and signs with any key. It also writes key stores. One command a line, bytes in base64.

import java.io.*;
import java.net.*;
import java.security.*;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.*;
import javax.net.ssl.*;
import sun.security.util.DerValue;
import sun.security.x509.X509CertImpl;

public class TlsProbe {
  static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
  static final int TIMEOUT_MS = 60_000;

  public static void main(String[] none) throws Exception {
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null;) {
      Scanner words = new Scanner(line);
      switch (words.next()) {
        case "dial" -> dial(words.nextInt(), bytes(words.next()), words.next(), new Identity(words));
        case "listen" -> listen(words.next(), new Identity(words));
        case "store" -> store(words.next(), words.next().toCharArray(), words);
        default -> throw new IllegalArgumentException(line);
      }
    }
  }

  static void dial(int port, byte[] request, String protocol, Identity own) throws Exception {
    talk(own.context().getSocketFactory().createSocket(LOOPBACK, port), protocol, request, own);
  }

  static void listen(String protocol, Identity own) throws Exception {
    try (ServerSocket listener = own.context().getServerSocketFactory().createServerSocket(0, 1, LOOPBACK)) {
      listener.setSoTimeout(TIMEOUT_MS);
      System.out.println(listener.getLocalPort());
      talk(listener.accept(), protocol, new byte[0], own);
    }
  }

  /** Prints whether the other side sends a byte, its chain, and the authorities that it names. */
  static void talk(Socket socket, String protocol, byte[] request, Identity own) throws IOException {
    boolean speaks = false;
    try (socket) {
      socket.setSoTimeout(TIMEOUT_MS);
      socket.setTcpNoDelay(true);
      ((SSLSocket) socket).setEnabledProtocols(new String[] {protocol});
      socket.getOutputStream().write(request);
      speaks = socket.getInputStream().read() >= 0;
    } catch (SSLException | SocketException refusal) {
      // A time-out is not a refusal, and ends the probe.
    }
    System.out.println(speaks + "\t" + String.join(";", own.seen) + "\t" + String.join(";", own.authorities));
  }

  /** An entry is CERTIFICATE, or CERTIFICATE,KEY. Prints the store. */
  static void store(String type, char[] password, Scanner entries) throws Exception {
    KeyStore store = KeyStore.getInstance(type);
    store.load(null, null);
    while (entries.hasNext()) {
      String[] entry = entries.next().split(",");
      X509Certificate[] chain = {new X509CertImpl(new DerValue(bytes(entry[0])))};
      String alias = "entry" + store.size();
      if (entry.length == 1) store.setCertificateEntry(alias, chain[0]);
      else store.setKeyEntry(alias, keyOf(chain[0], entry[1]), password, chain);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    store.store(out, password);
    System.out.println(Base64.getEncoder().encodeToString(out.toByteArray()));
  }

  static byte[] bytes(String word) {
    return Base64.getDecoder().decode(word);
  }

  static PrivateKey keyOf(X509Certificate certificate, String word) throws Exception {
    KeyFactory factory = KeyFactory.getInstance(certificate.getPublicKey().getAlgorithm());
    return factory.generatePrivate(new PKCS8EncodedKeySpec(bytes(word)));
  }

  /** Trusts everybody, because only the other side's decision is on trial. */
  static class Identity implements X509KeyManager, X509TrustManager {
    final List<X509Certificate> chain = new ArrayList<>();
    final Set<String> authorities = new TreeSet<>();
    final List<String> seen = new ArrayList<>();
    final PrivateKey key;

    /** A plain certificate from which the JDK learns the kind of key, the key, and what is shown. */
    Identity(Scanner words) throws Exception {
      byte[] plain = bytes(words.next());
      key = keyOf(new X509CertImpl(new DerValue(plain)), words.next());
      while (words.hasNext()) {
        byte[] shown = bytes(words.next());
        chain.add(new X509CertImpl(new DerValue(plain)) {
          @Override public byte[] getEncoded() { return shown; }
        });
      }
    }

    SSLContext context() throws Exception {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(new KeyManager[] {this}, new TrustManager[] {this}, null);
      return context;
    }

    public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
      if (issuers != null) for (Principal issuer : issuers) authorities.add(issuer.getName());
      return List.of(types).contains(key.getAlgorithm()) ? "own" : null;
    }

    public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
      return chooseClientAlias(new String[] {type}, issuers, socket);
    }

    public void checkServerTrusted(X509Certificate[] shown, String type) {
      for (X509Certificate one : shown) seen.add(one.getSubjectX500Principal().getName());
    }

    public X509Certificate[] getCertificateChain(String alias) { return chain.toArray(new X509Certificate[0]); }
    public PrivateKey getPrivateKey(String alias) { return key; }
    public String[] getClientAliases(String type, Principal[] issuers) { return null; }
    public String[] getServerAliases(String type, Principal[] issuers) { return null; }
    public void checkClientTrusted(X509Certificate[] shown, String type) {}
    public X509Certificate[] getAcceptedIssuers() { return new X509Certificate[0]; }
  }
}
