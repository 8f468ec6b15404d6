# node-1 takes writes and sends them to all as DATA. node-2 checks each for 100 ms, then sends COMMIT to all.
# A node shows the values for which it has both.
#
# With BUG=1, a node ignores a COMMIT that overtakes its DATA. Only node-3 gets the two over different links.
# Without it, the order does not matter: both are sets on disk, which their senders repeat on each new connection.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;
use Socket qw(IPPROTO_TCP TCP_NODELAY);
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

$SIG{PIPE} = 'IGNORE';
my $own_type = {1 => 'DATA', 2 => 'COMMIT'}->{$ENV{NUMBER}} // '';
my @receivers = $own_type ? split(' ', $ENV{OTHERS}) : ();
my %known = (DATA => {}, COMMIT => {});
my (%links, %input, %due);

open my $journal, '+>>', 'journal' or die "journal: $!";
seek $journal, 0, 0;
/^(\w+) (\w+)$/ and $known{$1}{$2} = 1 while <$journal>;
my $listener = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ENV{PORT}", Listen => 512, ReuseAddr => 1) or die "listen: $!";
my $sockets = IO::Select->new($listener);

sub announce {
    my ($link, @values) = @_;
    print {$link} map { qq({"type":"$own_type","value":"$_"}\n) } @values;
}

sub learn {
    my ($type, $value) = @_;
    return if $ENV{BUG} && $type eq 'COMMIT' && !$known{DATA}{$value};
    return if $known{$type}{$value}++;
    syswrite $journal, "$type $value\n" or die "journal: $!";
    if ($type eq $own_type) { announce($_, $value) for values %links }
}

sub handle {
    my ($socket, $line) = @_;
    if ($line =~ /^\{"type":"(DATA|COMMIT)","value":"(\w+)"\}$/) {
        learn($1, $2);
    } elsif ($line =~ /^add (\w+)$/) {
        return print {$socket} "refused\n" if $own_type ne 'DATA' || keys %links < @receivers;
        learn('DATA', $1);
        print {$socket} "ok\n";
    } elsif ($line eq 'list') {
        print {$socket} join(' ', 'ok', grep { $known{COMMIT}{$_} } sort keys %{$known{DATA}}), "\n";
    }
}

sub receive {
    my ($socket) = @_;
    if (sysread $socket, my $piece, 65536) {
        $input{$socket} .= $piece;
        handle($socket, $1) while $input{$socket} =~ s/^(.*)\n//;
        return;
    }
    $sockets->remove($socket);
    delete $input{$socket};
    delete @links{grep { $links{$_} == $socket } keys %links};
    close $socket;
}

sub dial {
    my ($port) = @_;
    my $link = IO::Socket::INET->new(PeerAddr => "127.0.0.1:$port", Timeout => 0.05) or return;
    setsockopt $link, IPPROTO_TCP, TCP_NODELAY, 1;
    $sockets->add($links{$port} = $link);
    announce($link, sort keys %{$known{$own_type}});
}

my $next_dial = 0;
while (1) {
    my $now = clock_gettime(CLOCK_MONOTONIC);
    if ($now >= $next_dial) {
        dial($_) for grep { !$links{$_} } @receivers;
        $next_dial = $now + 0.03;
    }
    if ($own_type eq 'COMMIT') {
        learn('COMMIT', $_) for grep { !$known{COMMIT}{$_} && ($due{$_} //= $now + 0.1) <= $now } keys %{$known{DATA}};
    }
    for my $socket ($sockets->can_read(0.01)) {
        $socket == $listener ? $sockets->add($listener->accept // ()) : receive($socket);
    }
}
