// Report reads sales as CSV from standard input, and writes the totals for each value of one column.
package main

import (
	"encoding/csv"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
)

func totals(in io.Reader, by string) (map[string]int64, error) {
	reader := csv.NewReader(in)
	header, err := reader.Read()
	if err != nil {
		return nil, fmt.Errorf("reading the header: %w", err)
	}
	header[0] = strings.TrimPrefix(header[0], "\ufeff") // spreadsheets write a byte order mark
	group, amount := slices.Index(header, by), slices.Index(header, "amount")
	if group < 0 || amount < 0 {
		return nil, fmt.Errorf("the input needs the columns %q and \"amount\"", by)
	}
	sums := map[string]int64{}
	for {
		row, err := reader.Read()
		if err == io.EOF {
			return sums, nil
		}
		if err != nil {
			return nil, err
		}
		value, err := strconv.ParseInt(row[amount], 10, 64)
		if err != nil {
			line, _ := reader.FieldPos(amount)
			return nil, fmt.Errorf("line %d: %q is not a whole number", line, row[amount])
		}
		sums[row[group]] += value
	}
}

func main() {
	by := flag.String("by", "city", "the column to group by")
	flag.Parse()
	log.SetFlags(0)

	sums, err := totals(os.Stdin, *by)
	if err != nil {
		log.Fatal(err)
	}
	var rows [][]string
	for name, sum := range sums {
		rows = append(rows, []string{name, strconv.FormatInt(sum, 10)})
	}
	slices.SortFunc(rows, slices.Compare)
	if err := csv.NewWriter(os.Stdout).WriteAll(append([][]string{{*by, "total"}}, rows...)); err != nil {
		log.Fatal(err)
	}
	log.Printf("wrote %d totals", len(rows))
}
