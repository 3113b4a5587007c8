// Each line of the input has a principal and name rules, with a tab between them. Prints the short
// name that ZooKeeper makes, or the principal if it makes none.

import java.util.Scanner;
import org.apache.zookeeper.server.auth.KerberosName;

public class NameJudge {
  public static void main(String[] args) throws Exception {
    for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
      String[] row = input.nextLine().split("\t");
      System.setProperty("zookeeper.security.auth_to_local", row[1]);
      KerberosName.setConfiguration();
      try {
        System.out.println(new KerberosName(row[0]).getShortName());
      } catch (Exception noName) {
        System.out.println(row[0]);
      }
    }
  }
}
