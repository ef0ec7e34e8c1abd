// usage: Lake PORT PROPERTY=VALUE...
// Iceberg's reference REST catalog on SQLite. The same process reads tables (/read) and compacts them (/compact) with
// Iceberg's Java library; tests/e2e/lib/targets/iceberg.py has the requests.
import com.fasterxml.jackson.databind.*;
import jakarta.servlet.http.*;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.*;
import java.util.*;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.*;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.data.parquet.GenericParquetWriter;
import org.apache.iceberg.expressions.*;
import org.apache.iceberg.io.*;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.parquet.Parquet;
import org.apache.iceberg.rest.*;
import org.apache.iceberg.util.*;
import org.apache.parquet.column.ParquetProperties.WriterVersion;
import org.eclipse.jetty.ee10.servlet.*;
import org.eclipse.jetty.server.Server;
import software.amazon.awssdk.http.*;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;

public class Lake extends HttpServlet {
  static final String IO = ResolvingFileIO.class.getName();
  final ObjectMapper json = new ObjectMapper();
  final Configuration hadoop = new Configuration();
  final JdbcCatalog catalog = new JdbcCatalog();

  public static void main(String[] arguments) throws Exception {
    var properties = new HashMap<>(Map.of("uri", "jdbc:sqlite:catalog.db", "io-impl", IO, "clients", "1"));
    for (int i = 1; i < arguments.length; i++) properties.put(arguments[i].split("=")[0], arguments[i].split("=")[1]);
    var lake = new Lake();
    lake.hadoop.set("fs.file.impl", "org.apache.hadoop.fs.RawLocalFileSystem");
    lake.catalog.setConf(lake.hadoop);
    lake.catalog.initialize("lake", properties);
    var paths = new ServletContextHandler();
    paths.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(lake.catalog))), "/v1/*");
    paths.addServlet(new ServletHolder(lake), "/");
    var server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])));
    server.setHandler(paths);
    server.start();
  }

  @Override
  protected void doPost(HttpServletRequest request, HttpServletResponse response) throws IOException {
    JsonNode body = json.readTree(request.getInputStream());
    Object answer;
    try {
      answer = switch (request.getRequestURI()) {
        case "/read" -> read(body);
        case "/sign" -> sign(body);
        default -> compact(body);
      };
    } catch (RuntimeException | LinkageError failure) {
      failure.printStackTrace();
      response.setStatus(500);
      answer = failure.toString();
    }
    response.setContentType("application/json");
    json.writeValue(response.getOutputStream(), answer);
  }

  Object read(JsonNode request) throws IOException {
    try (FileIO io = CatalogUtil.loadFileIO(IO, JsonUtil.getStringMap("io", request), hadoop)) {
      var scan = IcebergGenerics.read(new BaseTable(new StaticTableOperations(request.get("metadata").asText(), io), "t"));
      if (request.hasNonNull("snapshot")) scan = scan.useSnapshot(request.get("snapshot").asLong());
      JsonNode where = request.get("where");
      if (!where.isNull()) {
        var operations = Map.of("=", Expression.Operation.EQ, "<", Expression.Operation.LT, ">", Expression.Operation.GT);
        Object value = json.treeToValue(where.get(2), Object.class);
        scan = scan.where(Expressions.predicate(operations.get(where.get(1).asText()), where.get(0).asText(), value));
      }
      try (var rows = scan.build()) {
        return plain(rows);
      }
    }
  }

  /** Rewrites a snapshot of a table without partitions as one file, in another order, and as an engine validates that. */
  Object compact(JsonNode request) throws IOException {
    Table table = catalog.loadTable(TableIdentifier.parse(request.get("table").asText()));
    Snapshot start = table.snapshot(request.get("snapshot").asLong());
    var rows = new ArrayList<Record>();
    IcebergGenerics.read(table).useSnapshot(start.snapshotId()).build().forEach(rows::add);
    Collections.shuffle(rows, new Random(1));
    OutputFile file = table.io().newOutputFile(table.location() + "/data/" + UUID.randomUUID() + ".parquet");
    FileAppender<Record> writer = Parquet.write(file).forTable(table).setAll(JsonUtil.getStringMap("properties", request))
        .writerVersion(WriterVersion.fromString(request.get("pages").asText())).createWriterFunc(GenericParquetWriter::create).build();
    writer.addAll(rows);
    writer.close();
    RewriteFiles rewrite = table.newRewrite().validateFromSnapshot(start.snapshotId()).dataSequenceNumber(start.sequenceNumber());
    table.newScan().useSnapshot(start.snapshotId()).planFiles().forEach(task -> rewrite.deleteFile(task.file()));
    rewrite.addFile(DataFiles.builder(table.spec()).withInputFile(file.toInputFile()).withMetrics(writer.metrics()).build()).commit();
    return rows.size();
  }

  /** The header Authorization that the AWS SDK gives a request to Glue. */
  static Object sign(JsonNode sent) {
    var time = OffsetDateTime.parse(sent.get("time").asText(), java.time.format.DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmssX"));
    var request = SdkHttpRequest.builder().uri(sent.get("url").asText()).method(SdkHttpMethod.fromValue(sent.get("method").asText()));
    return AwsV4HttpSigner.create().sign(given -> given.identity(AwsCredentialsIdentity.create("id", "secret")).request(request.build())
        .payload(ContentStreamProvider.fromUtf8String(sent.get("body").asText()))
        .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "glue").putProperty(AwsV4HttpSigner.REGION_NAME, "eu-west-1")
        .putProperty(AwsV4HttpSigner.SIGNING_CLOCK, Clock.fixed(time.toInstant(), ZoneOffset.UTC)))
        .request().firstMatchingHeader("Authorization").get();
  }

  /** The same form as plain() in readers.py. */
  static Object plain(Object value) {
    var members = new LinkedHashMap<String, Object>();
    var items = new ArrayList<Object>();
    if (value instanceof Record row) row.struct().fields().forEach(field -> members.put(field.name(), plain(row.getField(field.name()))));
    members.remove("_pos"); // the reader adds it to the rows of a file that has deletes
    if (value instanceof Map<?, ?> map) map.forEach((key, item) -> members.put(key.toString(), plain(item)));
    if (value instanceof Record || value instanceof Map) return members;
    if (value instanceof Iterable<?> list) list.forEach(item -> items.add(plain(item)));
    if (value instanceof Iterable) return items;
    if (value instanceof OffsetDateTime time) return DateTimeUtil.microsFromTimestamptz(time);
    if (value instanceof LocalDateTime time) return DateTimeUtil.microsFromTimestamp(time);
    if (value instanceof LocalTime time) return DateTimeUtil.microsFromTime(time);
    if (value instanceof LocalDate date) return date.toEpochDay();
    if (value instanceof BigDecimal number) return number.toPlainString();
    if (value instanceof ByteBuffer bytes) return ByteBuffers.toByteArray(bytes);
    return value;
  }
}
