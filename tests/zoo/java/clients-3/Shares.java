/** Replaces the class of the same name in clients-4, which does not compile with kafka-clients 3.9. */
final class Shares {
  static String check() throws Exception {
    throw new Zoo.NotOffered("share consumers need kafka-clients 4.1 or later");
  }
}
