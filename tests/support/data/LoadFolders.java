// Loads each data directory that standard input names, as a server of the release on the class path
// does at its start. Prints "result ZXID" or "result refused" for each.

import java.io.File;
import java.util.Scanner;
import org.apache.zookeeper.server.ZKDatabase;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;

public class LoadFolders {
  public static void main(String[] args) {
    for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
      File dir = new File(in.nextLine());
      try {
        ZKDatabase database = new ZKDatabase(new FileTxnSnapLog(dir, dir));
        long zxid = database.loadDataBase();
        database.close();
        System.out.println("result " + zxid);
      } catch (Exception refusal) {
        System.out.println("result refused");
      }
    }
  }
}
