// See count.c.  Debian's libc++ for WASI has no file streams.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

int main(int argc, char **argv)
{
    int missing = 0;
    std::cout << (std::getenv("TITLE") ? std::getenv("TITLE") : "") << '\n';
    for (const std::string &name : std::vector<std::string>(argv + 1, argv + argc)) {
        std::string text;
        if (name == "-") {
            text.assign(std::istreambuf_iterator<char>(std::cin), {});
        } else if (std::FILE *file = std::fopen(name.c_str(), "r")) {
            for (int c; (c = std::getc(file)) != EOF;) text += static_cast<char>(c);
        } else {
            std::cerr << "cannot open " << name << '\n';
            missing++;
            continue;
        }
        std::istringstream words(text);
        std::cout << std::count(text.begin(), text.end(), '\n') << ' ' << std::distance(std::istream_iterator<std::string>(words), {}) << ' '
                  << text.size() << ' ' << name << '\n';
    }
    return missing;
}
