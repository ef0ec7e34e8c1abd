// The options of the commands for files and data directories.
#include "cli/command_table.h"
#include "cli/disk/disk_commands.h"
#include "cli/disk/dump_command.h"
#include "cli/disk/verify_command.h"

namespace millrace::cli {
namespace {

void add_verify_disk(CommandTable& table, CLI::App& verify) {
  auto& o = table.make_options<VerifyDisk>();
  CLI::App* c = table.command(verify, "disk", "Check all files in the data directories of a stopped broker",
                              table.runner(o));
  c->add_option("directories", o.paths, "Data directories, or partitions in them")->type_name("DIR...");
  c->add_option("--config", o.config, "Also check the log.dirs of this properties file")->type_name("FILE");
  c->add_flag("--records", o.records, "Also decompress and decode every record");
  c->add_flag("--force,--online-ok", o.force, "Check even if a broker is using the directory");
  c->add_flag("--quiet", o.quiet, "Print only damage and the summary, no notes");
  c->add_option("--threads", o.threads, "Partitions checked at a time (default: processors, at most 8)")
      ->type_name("N")
      ->check(CLI::Range(1, 64));
  table.add_output(c);
}

}  // namespace

void add_dump(CommandTable& table) {
  auto& o = table.make_options<Dump>();
  CLI::App* c =
      table.command(table.app(), "dump", "Show the contents of segments, indexes, snapshots and checkpoints",
                    table.runner(o));
  c->add_option("paths", o.paths, "Files, or a partition's directory")->required()->type_name("PATH...");
  c->add_flag("--records", o.records, "Also show the records");
  c->add_option("--decode", o.decode,
                "How records are read: auto, none, offsets, transactions, shares, metadata")
      ->type_name("HOW")
      ->capture_default_str();
  table.add_output(c);
}

void add_verify(CommandTable& table) {
  CLI::App* verify = table.family("verify", "Check data directories and recorded client histories");
  add_verify_disk(table, *verify);
  auto& o = table.make_options<VerifyHistory>();
  CLI::App* c = table.command(
      *verify, "history", "Check a history of client operations for violated guarantees", table.runner(o));
  c->add_option("file", o.path, "A history: one JSON object per line")->required()->type_name("FILE");
  c->add_option("--timelines", o.timelines, "Number of violations that are shown with a timeline")
      ->type_name("N")
      ->check(CLI::Range(0, 1'000))
      ->capture_default_str();
  table.add_output(c);
}

void add_disk(CommandTable& table) {
  CLI::App* disk = table.family("disk", "Change the data directories of a stopped broker");
  {
    auto& o = table.make_options<DiskAcceptNew>();
    CLI::App* c = table.command(*disk, "accept-new",
                                "Let the node start on a disk that was replaced or emptied", table.runner(o));
    c->add_option("directories", o.paths, "Directories of log.dirs")->required()->type_name("DIR...");
    table.add_output(c);
  }
  {
    auto& o = table.make_options<DiskRepair>();
    CLI::App* c = table.command(*disk, "repair",
                                "Move the damaged bytes of a partition out of its log, into .lost files",
                                table.runner(o));
    c->add_option("directory", o.path, "The partition's directory")->required()->type_name("DIR/TOPIC-N");
    c->add_flag("--drop-from-damage", o.drop_from_damage, "Truncate the log at the first damage");
    c->add_flag("--skip-damaged", o.skip_damaged,
                "Remove only the damaged parts; this leaves gaps in the offsets");
    c->add_option("--commit", o.commit, "Transactions of unknown outcome that count as committed")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->type_name("OFFSET,...");
    c->add_option("--abort", o.abort, "Transactions of unknown outcome that count as aborted")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->type_name("OFFSET,...");
    c->add_flag("--force", o.force, "Repair a directory that was moved here from a lost data directory");
    c->add_flag("--dry-run", o.dry_run, "Only show what would be lost");
    add_yes(c, o.yes);
    table.add_output(c);
  }
  {
    auto& o = table.make_options<DiskReplayJournal>();
    CLI::App* c = table.command(*disk, "replay-journal",
                                "Write the newest records to their segments after a crash", table.runner(o));
    c->add_option("directories", o.paths, "Directories of log.dirs")->required()->type_name("DIR...");
    table.add_output(c);
  }
  {
    auto& o = table.make_options<DiskRecoverQuorum>();
    CLI::App* c = table.command(*disk, "recover-quorum",
                                "Make this node the only voter, after most voters have lost their disks",
                                table.runner(o));
    c->add_option("directory", o.path, "The first directory of log.dirs")->required()->type_name("DIR");
    c->add_flag("-y,--yes", o.yes, "Apply the change; otherwise only show what may be lost");
    table.add_output(c);
  }
  {
    auto& o = table.make_options<DiskAcceptBackup>();
    CLI::App* c =
        table.command(*disk, "accept-backup",
                      "Let a node start from directories that were restored from a backup", table.runner(o));
    c->add_option("directory", o.path, "The first directory of log.dirs")->required()->type_name("DIR");
    c->add_flag("-y,--yes", o.yes, "Apply the change; otherwise only show what may be lost");
    table.add_output(c);
  }
  auto& o = table.make_options<DiskAdopt>();
  CLI::App* c =
      table.command(*disk, "adopt", "Assign a partition directory that was copied from elsewhere to a topic",
                    table.runner(o));
  c->add_option("directory", o.path, "The partition's directory, in its new place")
      ->required()
      ->type_name("DIR/TOPIC-N");
  c->add_option("--topic-id", o.topic_id, "Id of the new topic")->required()->type_name("ID");
  c->add_option("--leader-epoch", o.leader_epoch, "Leader epoch to write into the batches")
      ->type_name("N")
      ->capture_default_str();
  c->add_option("--log-start-offset", o.log_start_offset, "Records below this offset count as deleted")
      ->type_name("OFFSET")
      ->check(not_negative());
  c->add_flag("--compacted", o.compacted,
              "Kafka has compacted this log, so gaps between its segments are no loss");
  add_yes(c, o.yes);
  table.add_output(c);
}

}  // namespace millrace::cli
