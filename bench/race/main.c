/* bench-race: writes the events of the race, and replays them with the other engines.  bench/race/run drives
 * it. */
#include "bench/race/fold.h"
#include "bench/timing.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>

static const struct engine {
    const char *name;
    void (*store)(struct records records, const char *path); /* NULL: it reads the event file */
    void (*replay)(const char *path, struct fold *folds);
    unsigned threads;
} engines[] = {
    {"loop", NULL, loop_replay, 1},
    {"two-loops", NULL, loop_replay_halves, 2},
    {"sqlite", sqlite_store, sqlite_replay, 1},
    {"lmdb", lmdb_store, lmdb_replay, 1},
};

void give_up(const char *problem)
{
    fprintf(stderr, "bench-race: %s\n", problem);
    exit(2);
}

static struct records map_records(const char *path)
{
    struct stat file;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &file) != 0) give_up("cannot open the event file");
    const struct file_header *header = mmap(NULL, (size_t)file.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    require(header != MAP_FAILED && memcmp(header->magic, RACE_MAGIC, sizeof header->magic) == 0,
            "this is not an event file");
    require(sizeof *header + header->body_len == (size_t)file.st_size, "the event file has the wrong length");
    const uint8_t *body = (const uint8_t *)(header + 1);
    return (struct records){body, body + header->body_len};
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

static void replay(const struct engine *engine, const char *path)
{
    struct fold folds[2];
    uint8_t digest[32];
    uint64_t began_ns = now_ns();
    for (unsigned i = 0; i < engine->threads; i++) fold_init(&folds[i]);
    engine->replay(path, folds);
    double seconds = (double)(now_ns() - began_ns) / 1e9;
    printf("{\"seconds\":%.6f,\"anon_kib\":%ld,\"digest\":\"", seconds, anonymous_kib());
    if (engine->threads == 2) fold_join(&folds[0], &folds[1]);
    fold_digest(&folds[0], digest);
    for (size_t i = 0; i < sizeof digest; i++) printf("%02x", digest[i]);
    puts("\"}");
}

int main(int argc, char **argv)
{
    const struct engine *engine = NULL;
    for (size_t i = 0; argc > 2 && i < sizeof engines / sizeof *engines; i++)
        if (strcmp(argv[2], engines[i].name) == 0) engine = &engines[i];
    if (argc == 5 && strcmp(argv[1], "generate") == 0)
        generate(argv[2], strtoull(argv[3], NULL, 10), strtoull(argv[4], NULL, 10));
    else if (argc == 5 && strcmp(argv[1], "store") == 0 && engine && engine->store)
        engine->store(map_records(argv[3]), argv[4]);
    else if (argc == 4 && strcmp(argv[1], "replay") == 0 && engine)
        replay(engine, argv[3]);
    else
        give_up(
            "usage: generate FILE EVENTS SEED | store sqlite|lmdb FILE STORE | replay sqlite|lmdb STORE | replay loop|two-loops FILE");
    return 0;
}
