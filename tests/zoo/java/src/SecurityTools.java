import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;

/**
 * kafka-acls, kafka-configs and kafka-delegation-tokens. Arguments: the broker's address, and the client properties of a super
 * user who logs in with SCRAM. Prints the same lines as a login program; see README.md.
 */
public final class SecurityTools {
  private static final String ACLS = Tools.TOOLS + "AclCommand";
  private static final String CONFIGS = Tools.TOOLS + "ConfigCommand";
  private static final String TOKENS = Tools.TOOLS + "DelegationTokenCommand";
  private static String bootstrap;
  private static String admin;

  private static Tools.Output as(String login, String tool, String arguments) throws Exception {
    return Tools.call(tool, "", ("--bootstrap-server " + bootstrap + " --command-config " + login + " " + arguments).split(" "));
  }

  private static Tools.Output tool(String tool, String arguments) throws Exception {
    Tools.Output output = as(admin, tool, arguments);
    Zoo.expect(output.code() == 0, arguments + ": " + output.brief());
    return output;
  }

  /** Writes client properties with other options for the login module; returns the file's name. */
  private static String login(String options) throws Exception {
    return Files.writeString(Files.createTempFile(Path.of("."), "login", ""), Files.readString(Path.of(admin))
        + "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required " + options + ";\n").toString();
  }

  private static Tools.Output createTopic(String login, String name) throws Exception {
    return as(login, Tools.TOOLS + "TopicCommand", "--create --topic " + name);
  }

  private static void expectCreated(String login, String name) throws Exception {
    createTopic(login, name).want("Created topic");
  }

  private static String addUser(String name) throws Exception {
    tool(CONFIGS, "--alter --user " + name + " --add-config SCRAM-SHA-512=[iterations=8192,password=first]");
    return login("username=" + name + " password=first");
  }

  private static String acls() throws Exception {
    String user = addUser("shop");
    String assignment = "--allow-principal User:builder --user-principal Role:builders --operation All";
    String builder = addUser("builder");
    tool(ACLS, "--add --allow-principal Role:builders --operation Create --topic by-role");
    tool(ACLS, "--add " + assignment);
    tool(ACLS, "--list --principal Role:builders").want("by-role");
    expectCreated(builder, "by-role");
    tool(ACLS, "--remove --force " + assignment);
    tool(ACLS, "--remove --force --topic by-role");
    String prefixed = "--allow-principal User:shop --producer --topic shop- --resource-pattern-type prefixed";
    tool(ACLS, "--add " + prefixed);
    tool(ACLS, "--add --deny-principal User:shop --operation All --topic shop-closed");
    Tools.Output listed = tool(ACLS, "--list --topic shop-closed --resource-pattern-type match");
    listed.want("User:shop, host=\\*, operation=WRITE, permissionType=ALLOW");
    listed.want("operation=ALL, permissionType=DENY");
    expectCreated(user, "shop-open");
    createTopic(user, "shop-closed").want("(?i)authoriz");
    tool(ACLS, "--remove --force " + prefixed);
    Zoo.expect(!tool(ACLS, "--list --principal User:shop").has("ALLOW"), "removed ACLs are listed");
    createTopic(user, "shop-late").want("(?i)authoriz");
    return "ok";
  }

  private static String quota(String entity, String key) throws Exception {
    tool(CONFIGS, "--alter " + entity + " --add-config " + key + "=54321");
    tool(CONFIGS, "--describe " + entity).want(key + "=54321");
    tool(CONFIGS, "--alter " + entity + " --delete-config " + key);
    Zoo.expect(!tool(CONFIGS, "--describe " + entity).has(key), "a deleted quota is listed");
    return "ok";
  }

  private static String users() throws Exception {
    String user = addUser("guest");
    tool(CONFIGS, "--describe --entity-type users").want("'guest' are SCRAM-SHA-512=iterations=8192");
    createTopic(user, "guest").want("(?i)authoriz");
    tool(CONFIGS, "--alter --user guest --delete-config SCRAM-SHA-512");
    createTopic(user, "guest").want("(?i)authentication failed");
    quota("--user-defaults", "consumer_byte_rate");
    return quota("--user guest --client app", "producer_byte_rate");
  }

  private static String tokens() throws Exception {
    Matcher token = tool(TOKENS, "--create --max-life-time-period -1 --renewer-principal User:shop")
        .want("(\\S+) +(\\S{88}) +User:admin");
    String holder = login("username=\"" + token.group(1) + "\" password=\"" + token.group(2) + "\" tokenauth=true");
    expectCreated(holder, "by-token");
    tool(TOKENS, "--describe --owner-principal User:admin").want(token.group(1) + ".*User:shop");
    tool(TOKENS, "--renew --renew-time-period 600000 --hmac " + token.group(2)).want("Completed renew");
    createTopic(login("username=\"" + token.group(1) + "\" password=wrong tokenauth=true"), "by-wrong-token")
        .want("(?i)authentication failed");
    tool(TOKENS, "--expire --expiry-time-period -1 --hmac " + token.group(2));
    createTopic(holder, "by-expired-token").want("(?i)authentication failed");
    return "ok";
  }

  private static void report(String check, Zoo.Body body) {
    try {
      System.out.println(check + " " + body.run());
    } catch (Throwable error) {
      System.out.println(check + " " + error + " " + error.getCause());
    }
  }

  public static void main(String[] arguments) {
    Tools.interceptExit();
    bootstrap = arguments[0];
    admin = arguments[1];
    report("kafka-acls", SecurityTools::acls);
    report("kafka-configs:users", SecurityTools::users);
    report("kafka-configs:clients", () -> quota("--client app", "request_percentage"));
    report("kafka-configs:ips", () -> quota("--ip 192.0.2.1", "connection_creation_rate"));
    report("kafka-delegation-tokens", SecurityTools::tokens);
  }
}
