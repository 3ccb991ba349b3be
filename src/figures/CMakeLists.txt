ppn_core(figures SOURCES book.c book_file.c meter.c proc.c LINK ppn_base)
