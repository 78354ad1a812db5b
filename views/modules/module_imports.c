#include "views/modules/module_imports.h"

#include "log/typed.h"

#include <elf.h>
#include <fnmatch.h>
#include <string.h>

/* Patterns of fnmatch with FNM_EXTMATCH, for names without their leading underscores. */
static const char clocks[] =
    "@(time|ftime|times|clock|clock_gettime|gettimeofday|timespec_get|getrusage|adjtimex|ntp_gettime?(x)|"
    "sysinfo|getitimer|timer?(fd)_gettime|omp_get_wtime|uv_@(now|hrtime|gettimeofday|clock_gettime|uptime)|"
    "g_get_*_time|ZNSt*chrono*_clock3nowEv)?(64)";
static const char randomness[] =
    "@(?(s)rand?(om)|[dlms]rand48|getrandom|getentropy|arc4random*|randombytes?(_buf|_random|_uniform)|"
    "RAND_*bytes*|uuid_generate?(_random|_time*)|uv_random|g_random_*|ZNSt*random_device*)";
static const char expected[] =
    "@(dsdn_@(table|tables|walk|index|ordered|ring|group|state|sys|deadline|parameter|parameters|operator|"
    "embedded|signature|approvals|founders|key|keys|text|utf8|hex|sha256|tag|tagged|crc32c|varint|event|"
    "ledger|rule|moved|movement|fail|print|verify)?(_*)|"
    "@(mem@(cpy|move|set|cmp|chr)|bcmp|bzero|str?(n)@(len|cmp|cpy|cat)|str?(r)chr|strstr|?(v)snprintf)?(_chk)|"
    "bsearch|?(l|ll)abs|abort|assert_fail|"
    /* what compilers add: */
    "stack_chk_*|cxa_finalize|gmon_start__|ITM_*TMCloneTable|@(a|ub|t)san_*|sanitizer_*)";

enum { NAME_LEN_MAX = 100 };

struct names {
    char text[200]; /* the first that fit */
    unsigned cnt, shown;
};

struct imports {
    struct names refused, unexpected;
    bool are_listed;
};

static void add_name(struct names *names, const char *name)
{
    size_t len = strlen(names->text);
    names->cnt++;
    if (len + strlen(", ") + strlen(name) >= sizeof names->text) return;
    (void)snprintf(names->text + len, sizeof names->text - len, "%s%s", names->shown++ ? ", " : "", name);
}

static void judge(struct imports *imports, const char *name)
{
    const char *plain = name + strspn(name, "_");
    if (fnmatch(clocks, plain, FNM_EXTMATCH) == 0 || fnmatch(randomness, plain, FNM_EXTMATCH) == 0)
        add_name(&imports->refused, name);
    else if (fnmatch(expected, plain, FNM_EXTMATCH) != 0)
        add_name(&imports->unexpected, name);
}

static bool is_inside(struct dsdn_view file, uint64_t offset, uint64_t len)
{
    return offset <= file.len && len <= file.len - offset;
}

static bool read_symbols(struct dsdn_view file, Elf64_Shdr symbols, Elf64_Shdr strings,
                         struct imports *imports)
{
    if (!is_inside(file, symbols.sh_offset, symbols.sh_size) ||
        !is_inside(file, strings.sh_offset, strings.sh_size))
        return false;
    for (size_t i = 0; i < symbols.sh_size / sizeof(Elf64_Sym); i++) {
        char name[NAME_LEN_MAX + 1] = "";
        Elf64_Sym symbol;
        memcpy(&symbol, file.bytes + symbols.sh_offset + i * sizeof symbol, sizeof symbol);
        if (symbol.st_shndx != SHN_UNDEF || !symbol.st_name) continue;
        if (symbol.st_name >= strings.sh_size) return false;
        const size_t left = strings.sh_size - symbol.st_name;
        memcpy(name, file.bytes + strings.sh_offset + symbol.st_name,
               left < NAME_LEN_MAX ? left : NAME_LEN_MAX);
        name[dsdn_shown(name, strlen(name))] = 0;
        judge(imports, name);
    }
    imports->are_listed = true;
    return true;
}

static Elf64_Shdr section_at(struct dsdn_view file, const Elf64_Ehdr *header, size_t number)
{
    Elf64_Shdr section;
    memcpy(&section, file.bytes + header->e_shoff + number * sizeof section, sizeof section);
    return section;
}

/* The dynamic loader would die of SIGBUS in a file that was cut short.  Linkers write the section headers
 * last. */
static int read_imports(struct dsdn_view file, struct imports *imports, struct dsdn_error *error)
{
    Elf64_Ehdr header;
    if (file.len < sizeof header || memcmp(file.bytes, ELFMAG, SELFMAG) != 0 ||
        file.bytes[EI_CLASS] != ELFCLASS64)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "--catalogue needs a module, as dsdn_add_catalogue builds it; this is not a 64-bit "
                         "shared object");
    memcpy(&header, file.bytes, sizeof header);
    if (!is_inside(file, header.e_shoff, header.e_shnum * sizeof(Elf64_Shdr)))
        return dsdn_fail(error, DSDN_E_CATALOGUE, "the module is truncated; copy or build it again");
    for (size_t i = 0; i < header.e_shnum && !imports->are_listed; i++) {
        const Elf64_Shdr section = section_at(file, &header, i);
        if (section.sh_type != SHT_DYNSYM) continue;
        if (section.sh_link >= header.e_shnum ||
            !read_symbols(file, section, section_at(file, &header, section.sh_link), imports))
            return dsdn_fail(error, DSDN_E_CATALOGUE,
                             "the module's symbols are damaged; copy or build it again");
    }
    return DSDN_OK;
}

int module_imports_check(const char *path, struct dsdn_view file, FILE *warnings, struct dsdn_error *error)
{
    struct imports imports = {0};
    int rc = read_imports(file, &imports, error);
    if (rc) return rc;
    if (imports.refused.cnt)
        return dsdn_fail(
            error, DSDN_E_CATALOGUE,
            "the module calls %s: with a clock or random numbers, each replay gives another state; "
            "use c->time_ms, and put anything else into the event",
            imports.refused.text);
    if (!imports.are_listed)
        (void)fprintf(warnings, "warning: %s has no section headers, so its imports were not checked\n",
                      path);
    if (imports.unexpected.cnt)
        (void)fprintf(
            warnings,
            "warning: %s imports %s%s; rules must be deterministic, and depend only on the event and "
            "the state\n",
            path, imports.unexpected.text,
            imports.unexpected.shown < imports.unexpected.cnt ? " and more" : "");
    return DSDN_OK;
}
