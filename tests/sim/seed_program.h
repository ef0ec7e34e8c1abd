// What the programs around the simulations share: how seeds are told on the command line, the list of seeds
// that once failed, and how a failure is printed, also one that ends the process.
#pragma once

#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

namespace millrace::sim {

/// Of the run that this thread is in.
inline thread_local uint64_t current_seed = 0;

/// Shows one run, but for its number; set by main().
inline std::string show_command;

inline void print_failure(uint64_t seed, const std::string& what) {
  std::printf("FAILED seed %llu: %s\n-- to see it: %s %llu\n", static_cast<unsigned long long>(seed),
              what.c_str(), show_command.c_str(), static_cast<unsigned long long>(seed));
}

/// `command`: the program and the options that show one run, up to its number.
inline void name_seed_on_abort(std::string command) {
  show_command = std::move(command);
  const auto tell = [](int signal) {
    char text[512];
    const auto seed = static_cast<unsigned long long>(current_seed);
    const int n = std::snprintf(text, sizeof text, "FAILED seed %llu: signal %d\n-- to see it: %.300s %llu\n",
                                seed, signal, show_command.c_str(), seed);
    (void)!write(1, text, static_cast<size_t>(n));
    _exit(3);
  };
  std::signal(SIGABRT, tell);
  std::signal(SIGSEGV, tell);
}

inline uint64_t to_number(const std::string& text) {
  return std::strtoull(text.c_str(), nullptr, 10);
}

/// `worker` on so many threads, this one among them.
template <typename Worker>
void on_threads(unsigned count, const Worker& worker) {
  std::vector<std::thread> threads;
  for (unsigned i = 1; i < count; ++i) threads.emplace_back(worker);
  worker();
  for (std::thread& t : threads) t.join();
}

/// `A..B`, or `A` alone.
inline std::pair<uint64_t, uint64_t> to_seeds(const std::string& range) {
  const size_t dots = range.find("..");
  return {to_number(range), to_number(dots == std::string::npos ? range : range.substr(dots + 2))};
}

/// What is run, in this order: the seeds of a list, then a range.
struct Seeds {
  std::vector<uint64_t> listed;
  uint64_t first = 1, last = 100;  // none if `last` is smaller

  uint64_t at(uint64_t n) const { return is_listed(n) ? listed[n] : first + (n - listed.size()); }
  bool is_listed(uint64_t n) const { return n < listed.size(); }
  bool holds(uint64_t n) const { return is_listed(n) || n - listed.size() < last + 1 - first; }
};

/// The seeds of one simulation in a file with lines `SIMULATION SEED  what it showed`; # begins a comment.
/// Ends the program if there is no such file.
inline std::vector<uint64_t> read_seed_list(const std::string& path, std::string_view simulation) {
  std::ifstream file(path);
  if (!file) {
    std::fprintf(stderr, "%s cannot be read\n", path.c_str());
    std::exit(2);
  }
  std::vector<uint64_t> seeds;
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string name;
    uint64_t seed = 0;
    if (words >> name >> seed && name == simulation) seeds.push_back(seed);
  }
  return seeds;
}

/// The value that follows argument `i`; ends the program if there is none.
inline std::string value_after(int argc, char** argv, int& i) {
  if (i + 1 >= argc) {
    std::fprintf(stderr, "%s needs a value\n", argv[i]);
    std::exit(2);
  }
  return argv[++i];
}

/// The main() of a simulation whose `run(seed, verbose)` throws std::runtime_error at a violation.
template <class Run>
int run_scenarios(int argc, char** argv, std::string_view simulation, const Run& run) {
  Seeds seeds;
  unsigned jobs = std::thread::hardware_concurrency();
  bool verbose = false, ends_at_first = false;
  for (int i = 1; i < argc; ++i) {
    const std::string_view option = argv[i];
    if (option == "--seeds") {
      std::tie(seeds.first, seeds.last) = to_seeds(value_after(argc, argv, i));
    } else if (option == "--listed") {
      seeds.listed = read_seed_list(value_after(argc, argv, i), simulation);
    } else if (option == "--jobs") {
      jobs = static_cast<unsigned>(to_number(value_after(argc, argv, i)));
    } else if (option == "--verbose" || option == "--first") {
      (option == "--first" ? ends_at_first : verbose) = true;
    } else {
      std::fprintf(stderr, "unknown option %s\n", argv[i]);
      return 2;
    }
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  name_seed_on_abort(std::string(argv[0]) + " --verbose --seeds");
  std::atomic<uint64_t> next = 0, passed = 0, failed = 0;
  on_threads(jobs, [&] {
    for (uint64_t n = next++; seeds.holds(n) && !(ends_at_first && failed > 0); n = next++) {
      try {
        run(current_seed = seeds.at(n), verbose);
        ++passed;
      } catch (const std::runtime_error& violation) {
        print_failure(current_seed, violation.what());
        ++failed;
      }
    }
  });
  std::printf("%lu passed, %lu failed\n", passed.load(), failed.load());
  return failed == 0 ? 0 : 1;
}

}  // namespace millrace::sim
