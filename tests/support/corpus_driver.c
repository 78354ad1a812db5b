/* The main function of a fuzzer in a build without libFuzzer.  It tries each file of one folder, in the order
 * of their names.  The fuzzer aborts if a property does not hold, so the last name printed is the finding. */
#include <dirent.h>
#include <err.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int is_input(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

static void try_input(int folder, const char *name)
{
    struct stat status;
    int file = openat(folder, name, O_RDONLY);
    if (file < 0 || fstat(file, &status)) err(1, "cannot open %s", name);
    size_t size = (size_t)status.st_size;
    uint8_t *data = malloc(size ? size : 1);
    if (!data || read(file, data, size) != (ssize_t)size) err(1, "cannot read %s", name);
    close(file);

    fprintf(stderr, "%s\n", name);
    LLVMFuzzerTestOneInput(data, size);
    free(data);
}

int main(int argc, char **argv)
{
    if (argc != 2) errx(1, "name one folder of inputs; for fuzzing, use tests/fuzz/run");
    struct dirent **entries;
    int folder = open(argv[1], O_RDONLY | O_DIRECTORY);
    int entry_cnt = scandir(argv[1], &entries, is_input, alphasort);
    if (folder < 0 || entry_cnt < 0) err(1, "cannot open %s", argv[1]);
    if (!entry_cnt) errx(1, "%s has no inputs", argv[1]);
    for (int i = 0; i < entry_cnt; i++) {
        try_input(folder, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    close(folder);
    return 0;
}
