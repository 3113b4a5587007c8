// Times Apache's own records. Each line of the input has a direction, the names of a message's parts
// and its bytes in hex, such as `encode frame,RequestHeader,GetDataRequest 0000…`. The answer is the
// nanoseconds for one message. It uses the streams as ZooKeeper's client and learners do.

import java.io.*;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.function.Supplier;
import org.apache.jute.*;
import org.apache.jute.Record;
import org.apache.zookeeper.MultiOperationRecord;
import org.apache.zookeeper.proto.*;
import org.apache.zookeeper.server.*;
import org.apache.zookeeper.server.persistence.Util;
import org.apache.zookeeper.server.quorum.QuorumPacket;
import org.apache.zookeeper.server.util.SerializeUtils;

public class JuteTimes {
  static final long ROUND_NS = 5_000_000;
  static Object sink;

  static final Map<String, Supplier<Record>> PARTS = Map.of(
      "RequestHeader", RequestHeader::new, "ReplyHeader", ReplyHeader::new,
      "GetDataRequest", GetDataRequest::new, "CreateRequest", CreateRequest::new,
      "Multi", MultiOperationRecord::new, "GetDataResponse", GetDataResponse::new,
      "GetChildrenResponse", GetChildrenResponse::new, "QuorumPacket", QuorumPacket::new,
      "Proposal", Proposal::new, "Vote", Vote::new);

  /** A packet whose data is a transaction. */
  static class Proposal implements Record {
    QuorumPacket packet = new QuorumPacket();
    TxnLogEntry txn;

    public void serialize(OutputArchive out, String tag) throws IOException {
      packet.setData(Util.marshallTxnEntry(txn.getHeader(), txn.getTxn(), txn.getDigest()));
      packet.serialize(out, tag);
    }

    public void deserialize(InputArchive in, String tag) throws IOException {
      packet.deserialize(in, tag);
      txn = SerializeUtils.deserializeTxn(packet.getData());
    }
  }

  /** Apache has no record for a notification. */
  static class Vote implements Record {
    int state, version;
    long[] numbers = new long[4];
    String config;

    public void serialize(OutputArchive out, String tag) throws IOException {
      out.writeInt(state, tag);
      for (long number : numbers) out.writeLong(number, tag);
      out.writeInt(version, tag);
      out.writeBuffer(config.getBytes("UTF-8"), tag);
    }

    public void deserialize(InputArchive in, String tag) throws IOException {
      state = in.readInt(tag);
      for (int i = 0; i < numbers.length; i++) numbers[i] = in.readLong(tag);
      version = in.readInt(tag);
      config = in.readString(tag);
    }
  }

  static Record[] decode(byte[] bytes, boolean isFramed, List<Supplier<Record>> parts) throws IOException {
    InputArchive in = BinaryInputArchive.getArchive(new ByteBufferInputStream(ByteBuffer.wrap(bytes)));
    if (isFramed) in.readInt("length");
    Record[] records = new Record[parts.size()];
    for (int i = 0; i < records.length; i++) (records[i] = parts.get(i).get()).deserialize(in, "part");
    return records;
  }

  static byte[] encode(Record[] records, boolean isFramed) throws IOException {
    ByteArrayOutputStream stream = new ByteArrayOutputStream();
    OutputArchive out = BinaryOutputArchive.getArchive(stream);
    if (isFramed) out.writeInt(-1, "length");
    for (Record record : records) record.serialize(out, "part");
    byte[] bytes = stream.toByteArray();
    if (isFramed) ByteBuffer.wrap(bytes).putInt(bytes.length - 4);
    return bytes;
  }

  public static void main(String[] args) throws IOException {
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null;) {
      String[] words = line.split(" ");
      boolean encodes = words[0].equals("encode"), isFramed = words[1].startsWith("frame,");
      List<Supplier<Record>> parts =
          Arrays.stream(words[1].split(",")).skip(isFramed ? 1 : 0).map(PARTS::get).toList();
      byte[] bytes = HexFormat.of().parseHex(words[2]);
      Record[] records = decode(bytes, isFramed, parts);
      if (!Arrays.equals(bytes, encode(records, isFramed))) throw new Error("other bytes: " + words[1]);
      long begun = System.nanoTime(), count = 0;
      for (; System.nanoTime() - begun < ROUND_NS; count += 32) {
        for (int i = 0; i < 32; i++) {
          sink = encodes ? encode(records, isFramed) : decode(bytes, isFramed, parts);
        }
      }
      System.out.println((System.nanoTime() - begun) / (double) count);
    }
  }
}
