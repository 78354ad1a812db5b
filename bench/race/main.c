/* bench-race: writes the events of the race, and replays them with the other engines.  bench/race/run drives
 * it. */
#include "bench/race/fold.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>

static const struct engine {
    const char *name;
    void (*store)(struct bytes file, const char *path); /* NULL: it reads the event file */
    void (*replay)(const char *path, struct fold *fold);
    void (*verify)(const char *path, struct fold *fold, struct findings *findings); /* instead of replay */
} engines[] = {
    {.name = "loop", .replay = loop_replay},
    {.name = "sqlite", .store = sqlite_store, .replay = sqlite_replay},
    {.name = "lmdb", .store = lmdb_store, .replay = lmdb_replay},
    {.name = "verified", .store = sqlite_store_batches, .verify = sqlite_verify},
};

void give_up(const char *problem)
{
    fprintf(stderr, "bench-race: %s\n", problem);
    exit(2);
}

static struct bytes map_file(const char *path)
{
    struct stat file;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &file) != 0) give_up("cannot open the file that is to be stored");
    const uint8_t *at = mmap(NULL, (size_t)file.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    require(at != MAP_FAILED, "cannot map the file that is to be stored");
    return (struct bytes){at, (size_t)file.st_size};
}

struct records records_of(struct bytes file)
{
    const struct file_header *header = (const void *)file.at;
    require(file.len >= sizeof *header && memcmp(header->magic, RACE_MAGIC, sizeof header->magic) == 0,
            "this is not an event file");
    require(header->body_len == file.len - sizeof *header, "the event file has the wrong length");
    return (struct records){file.at + sizeof *header, file.at + file.len};
}

static long anonymous_kib(void)
{
    char line[256];
    long kib = 0;
    FILE *status = fopen("/proc/self/status", "r");
    require(status, "cannot read /proc/self/status");
    while (fgets(line, sizeof line, status) && sscanf(line, "RssAnon: %ld", &kib) != 1) continue;
    fclose(status);
    return kib;
}

static void print_hash(const char *name, const uint8_t hash[32])
{
    printf(",\"%s\":\"", name);
    for (size_t i = 0; i < 32; i++) printf("%02x", hash[i]);
    putchar('"');
}

static void replay(const struct engine *engine, const char *path)
{
    struct fold fold;
    struct findings findings;
    uint8_t digest[32];
    fold_init(&fold);
    if (engine->verify)
        engine->verify(path, &fold, &findings);
    else
        engine->replay(path, &fold);
    double seconds = (double)clock() / CLOCKS_PER_SEC;
    printf("{\"seconds\":%.6f,\"anon_kib\":%ld", seconds, anonymous_kib());
    fold_digest(&fold, digest);
    print_hash("digest", digest);
    if (engine->verify) {
        print_hash("root", findings.root);
        print_hash("event_id_sum", findings.event_id_sum);
        printf(",\"signatures\":%" PRIu64, findings.signatures);
    }
    puts("}");
}

int main(int argc, char **argv)
{
    const struct engine *engine = NULL;
    for (size_t i = 0; argc > 2 && i < sizeof engines / sizeof *engines; i++)
        if (strcmp(argv[2], engines[i].name) == 0) engine = &engines[i];
    if (argc == 5 && strcmp(argv[1], "generate") == 0)
        generate(argv[2], strtoull(argv[3], NULL, 10), strtoull(argv[4], NULL, 10));
    else if (argc == 5 && strcmp(argv[1], "store") == 0 && engine && engine->store)
        engine->store(map_file(argv[3]), argv[4]);
    else if (argc == 4 && strcmp(argv[1], "replay") == 0 && engine)
        replay(engine, argv[3]);
    else
        give_up(
            "usage: generate FILE EVENTS SEED | store sqlite|lmdb FILE STORE | store verified ARCHIVE STORE"
            " | replay sqlite|lmdb|verified STORE | replay loop FILE");
    return 0;
}
