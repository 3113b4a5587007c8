// Reads bytes with ZooKeeper's own Jute classes, and prints the values as JSON. Each line of input
// is hex and then types: primitives of Jute, names of record classes, or `text` for the rest. It
// fails unless the types use all bytes, and Java writes the same bytes from the values.

import java.io.*;
import java.lang.reflect.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.stream.Collectors;
import org.apache.jute.BinaryInputArchive;
import org.apache.jute.BinaryOutputArchive;
import org.apache.jute.Record;

public class Fields {
  static final HexFormat HEX = HexFormat.of();

  public static void main(String[] args) throws Exception {
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null;) {
      String[] words = line.split(" ");
      byte[] bytes = HEX.parseHex(words[0]);
      ByteArrayInputStream in = new ByteArrayInputStream(bytes);
      ByteArrayOutputStream again = new ByteArrayOutputStream();
      List<Object> values = new ArrayList<>();
      for (int i = 1; i < words.length; i++) values.add(copy(words[i], in, again));
      if (!Arrays.equals(again.toByteArray(), bytes)) throw new Error("does not fit: " + line);
      System.out.println(json(values));
    }
  }

  /** Reads one value, and writes it again. */
  static Object copy(String type, InputStream from, OutputStream to) throws Exception {
    BinaryInputArchive in = BinaryInputArchive.getArchive(from);
    BinaryOutputArchive out = BinaryOutputArchive.getArchive(to);
    switch (type) {
      case "boolean": { boolean value = in.readBool(""); out.writeBool(value, ""); return value; }
      case "int": { int value = in.readInt(""); out.writeInt(value, ""); return value; }
      case "long": { long value = in.readLong(""); out.writeLong(value, ""); return value; }
      case "ustring": { String value = in.readString(""); out.writeString(value, ""); return value; }
      case "buffer": { byte[] value = in.readBuffer(""); out.writeBuffer(value, ""); return value; }
      case "text":
        byte[] rest = from.readAllBytes();
        to.write(rest);
        return new String(rest, StandardCharsets.UTF_8);
      default:
        Record record = (Record) classOf(type).getConstructor().newInstance();
        record.deserialize(in, "");
        record.serialize(out, "");
        return record;
    }
  }

  static Class<?> classOf(String name) throws ClassNotFoundException {
    for (String place : List.of("proto", "txn", "data", "server.quorum")) {
      String path = "org/apache/zookeeper/" + place.replace('.', '/') + "/" + name;
      if (Fields.class.getResource("/" + path + ".class") != null) {
        return Class.forName(path.replace('/', '.'));
      }
    }
    throw new ClassNotFoundException(name);
  }

  static String json(Object value) throws Exception {
    if (value == null || value instanceof Integer || value instanceof Boolean) return "" + value;
    if (value instanceof Long) return "\"" + value + "\"";
    if (value instanceof byte[] bytes) return "\"" + HEX.formatHex(bytes) + "\"";
    if (value instanceof String text) {
      return text.chars().mapToObj(unit -> "\\" + String.format("u%04x", unit))
          .collect(Collectors.joining("", "\"", "\""));
    }
    List<String> parts = new ArrayList<>();
    if (value instanceof List<?> items) {
      for (Object item : items) parts.add(json(item));
      return "[" + String.join(",", parts) + "]";
    }
    for (Field field : value.getClass().getDeclaredFields()) {
      field.setAccessible(true);
      parts.add(json(field.getName()) + ":" + json(field.get(value)));
    }
    return "{" + String.join(",", parts) + "}";
  }
}
